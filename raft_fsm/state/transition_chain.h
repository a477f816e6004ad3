/* transition_chain.h - jobs that wait for others: what becomes of them when those end.
 *
 * A job that ends only notes that there is something to do. It is done by transition_chain_work(), a
 * bounded number of jobs at a time, so that no end of a job costs more for what waits for it, and no chain
 * of cancelled jobs recurses. Owner's thread. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_CHAIN_H
#define KTH_RAFT_FSM_STATE_TRANSITION_CHAIN_H

#include "raft_fsm/state/state.h"

/* Which of the jobs that @options name have not been completed: bit i is the i-th of them. Those that are
 * gone, and failed ones if the job is to run anyway, do not count. */
uint64_t transition_chain_pending(const struct fsm *fsm, struct slice options);

/* A job that waits for others is there: finds them. False: one of them is not. */
bool transition_chain_index(struct fsm *fsm, uint32_t slot);

/* A job no longer waits for others, for whatever reason. */
void transition_chain_leave(struct fsm *fsm, uint32_t slot);

/* True if jobs wait for the one at @slot. */
bool transition_chain_has(const struct fsm *fsm, uint32_t slot);

/* A job has ended, is gone, or is back: for those that wait for it. */
void transition_chain_moved(struct fsm *fsm, uint32_t slot);

/* Goes on with at most @work jobs whose turn has come, by the seq of the job that they waited for and then
 * by their own; returns how many. */
uint32_t transition_chain_work(struct fsm *fsm, uint32_t work);

#endif
