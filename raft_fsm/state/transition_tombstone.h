/* transition_tombstone.h - Tombstones, which record the ids and outcomes of removed jobs.
 *
 * Since feature level 2, tombstones are stored in a compact separate table. Two kinds of removed
 * jobs instead stay in the job table as JOB_GONE records: jobs removed at level 1, and jobs that
 * still had waiting dependents. Since feature level 4, a tombstone in the table also records the
 * job's queue, and keeps that queue's name and number in use. Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_TOMBSTONE_H
#define KTH_RAFT_FSM_STATE_TRANSITION_TOMBSTONE_H

#include "raft_fsm/state/state.h"

/* Finds the tombstone for @id, either in the tombstone table or as a JOB_GONE record in the job
 * table. Returns false if there is none. */
bool tombstone_find(const struct fsm *fsm, const struct kth_id *id, struct tombstone *found_out);

/* tombstone_lease() returns the status that lease_find() reports for a job that was removed or
 * never existed. tombstone_state() returns the final state of a removed job, or 0 if that state is
 * unknown. At feature level 1, both functions treat a removed job as unknown. */
enum kth_status tombstone_lease(const struct fsm *fsm, const struct kth_id *id, uint64_t token,
                                enum job_end verb);
uint8_t tombstone_state(const struct fsm *fsm, const struct kth_id *id);

/* Returns true if a job or a tombstone has @id. */
bool id_is_known(const struct fsm *fsm, const struct kth_id *id);

/* Adds a tombstone for @job, whose record is about to be freed. */
void transition_tombstone_add(struct fsm *fsm, const struct job *job);

/* Returns the lease-clock time at which the oldest tombstone expires, or UINT64_MAX if the
 * tombstone table is empty. */
uint64_t tombstones_due(const struct fsm *fsm);

void transition_tombstone_forget(struct fsm *fsm);

/* Validates @tombstone, on its own and against the rest of the state. Returns a static description
 * of the first problem, or NULL. */
const char *tombstone_state_error(const struct fsm *fsm, const struct tombstone *tombstone);

/* Adds a restored tombstone. Call in order of removal. */
void transition_tombstone_restore(struct fsm *fsm, const struct tombstone *tombstone);

/* Remembers that the relayed job with the unknown @id, which was meant for @queue, is a duplicate of
 * @holder. Its dependents can then wait for the holder. */
void transition_tombstone_duplicate(struct fsm *fsm, const struct kth_id *id, uint32_t queue,
                                    const struct kth_id *holder);

#endif
