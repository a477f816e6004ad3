/* prefetch.h - Decides which jobs a worker may prefetch.
 *
 * A prefetched job is leased and counts as executing, but waits in the worker until a handler is
 * free. The cluster cannot tell whether the job has started, so a crash uses no attempt. */
#ifndef KTH_RAFT_FSM_APPLY_PREFETCH_H
#define KTH_RAFT_FSM_APPLY_PREFETCH_H

#include "raft_fsm/state/state.h"

/* Returns true if the claimable job at @slot has a spare attempt, its last error was not a crash, and no guarantee depends
 * on the job starting when it is claimed. */
bool prefetch_is_safe(const struct fsm *fsm, uint32_t slot);

#endif
