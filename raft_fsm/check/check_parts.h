/* check_parts.h - the parts of fsm_check(), a file each. Each says what is wrong, or NULL, and adds what its records count
 * for to the sums that it gets. */
#ifndef KTH_RAFT_FSM_CHECK_CHECK_PARTS_H
#define KTH_RAFT_FSM_CHECK_CHECK_PARTS_H

#include "raft_fsm/state/state.h"

const char *check_batches(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes);
const char *check_schedules(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes);
const char *check_tombstones(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes);
const char *check_users(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes);
const char *check_events(const struct fsm *fsm, uint64_t *hash_sum);

/* Recounts the events of each number of a queue, and looks at what is left of lapsed queues. */
const char *check_lapsed(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes);

/* Jobs that wait for others. */
const char *check_chains(const struct fsm *fsm);

/* The flag of a job says whether its options name a batch. */
bool check_member_flag(const struct job *job);

#endif
