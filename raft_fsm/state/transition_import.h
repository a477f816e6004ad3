/* transition_import.h - Stores a job that another cluster exported. Part of transition.h. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_IMPORT_H
#define KTH_RAFT_FSM_STATE_TRANSITION_IMPORT_H

#include "raft_fsm/command/job_export.h"
#include "raft_fsm/state/state.h"

/* Returns an upper bound for the bytes that importing @export adds to the state size. */
uint64_t transition_import_cost(const struct job_export *export);

/* Stores @export in @queue, in its state. The caller must ensure all of the following:
 *
 * - The id is unknown, and the job is neither executing nor a member of a batch.
 * - The history starts after the enqueue event, and the enqueue time is not in the future.
 * - `holds_key` fits the job's state, and is set only if no other job holds the key.
 * - `waits_for` is set only for a scheduled job, and names only jobs that exist.
 *
 * A finished job counts as finished now, so that retention does not remove it immediately. */
void transition_import(struct fsm *fsm, const struct job_export *export, uint32_t queue);

#endif
