/* transition_chain.h - Job dependencies: releases or cancels dependents when an upstream job
 * finishes.
 *
 * Finishing a job only marks its dependents as ready. transition_chain_work() then processes a
 * bounded number of them per call. The cost of finishing a job therefore does not depend on the
 * number of dependents, and cascading cancellations need no recursion. Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_CHAIN_H
#define KTH_RAFT_FSM_STATE_TRANSITION_CHAIN_H

#include "raft_fsm/state/state.h"

/* Returns a bit mask of the dependencies in @options that the job must wait for. Excludes completed
 * and removed jobs, and excludes failed jobs under JOB_AFTER_RUN. */
uint64_t transition_chain_pending(const struct fsm *fsm, struct slice options);

/* Adds the edges of a waiting job. Returns false if one of its upstream jobs does not exist. */
bool transition_chain_index(struct fsm *fsm, uint32_t slot);

/* Removes all edges of a job that no longer waits for its dependencies. */
void transition_chain_leave(struct fsm *fsm, uint32_t slot);

/* Returns true if the job at @slot has waiting dependents. */
bool transition_chain_has(const struct fsm *fsm, uint32_t slot);

/* Updates the dependents' readiness after the job at @slot finished, was removed or was retried. */
void transition_chain_moved(struct fsm *fsm, uint32_t slot);

/* Processes up to @work ready dependents, ordered by the upstream job's seq and then by their own.
 * Returns the number processed. */
uint32_t transition_chain_work(struct fsm *fsm, uint32_t work);

#endif
