/* check_parts.h - The parts of fsm_check(). Each returns a description of the first problem, or
 * NULL, and adds the hashes and sizes of its records to the given sums. */
#ifndef KTH_RAFT_FSM_CHECK_CHECK_PARTS_H
#define KTH_RAFT_FSM_CHECK_CHECK_PARTS_H

#include "raft_fsm/state/state.h"

const char *check_batches(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes);
const char *check_groups(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes);
const char *check_schedules(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes);
const char *check_tombstones(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes);
const char *check_users(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes);
const char *check_events(const struct fsm *fsm, uint64_t *hash_sum);

/* Checks the task lists and the backlogs. */
const char *check_tasks(const struct fsm *fsm, uint64_t *state_bytes);

/* Verifies each queue's count of retained events, and checks the records of expired queues. */
const char *check_expired_queues(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes);

/* Checks the dependency graph. */
const char *check_dependencies(const struct fsm *fsm);
const char *check_messages(const struct fsm *fsm);
const char *check_retention(const struct fsm *fsm);
const char *check_payloads(const struct fsm *fsm);

/* Returns true if JOB_FLAG_MEMBER is set exactly when the job's options name a batch. */
bool check_member_flag(const struct job *job);

#endif
