/* visibility.h - what the asker of a query may see (struct fsm_visibility), in one place. NULL is one who sees everything.
 *
 * What a query asks for is hidden before its view looks for it, which then finds nothing, as for what is not
 * there. Views whose rows are of several queues ask for each of them, and look at VISIBILITY_ROWS_MAX for a page at most.
 * Owner's thread. */
#ifndef KTH_RAFT_FSM_VIEW_VISIBILITY_H
#define KTH_RAFT_FSM_VIEW_VISIBILITY_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/state/state.h"

#define VISIBILITY_ROWS_MAX 20000u

/* Puts what nobody has in the place of a job, queue, schedule or batch that @query asks for and may not see. False: it
 * asks for totals, and those are for who sees all queues. */
bool visibility_narrow(const struct fsm_visibility *visible, const struct fsm *fsm,
                       struct command *query);

/* What a list shows: rows of the queue at @slot (any), a schedule, a batch. */
bool visibility_finds_queue(const struct fsm_visibility *visible, const struct fsm *fsm,
                            uint32_t slot);
bool visibility_has_schedule(const struct fsm_visibility *visible, struct slice name);
bool visibility_has_batch(const struct fsm_visibility *visible, const struct batch *batch);

/* Asked for each of thousands of rows, mostly by who sees everything. */
static inline bool visibility_has_queue(const struct fsm_visibility *visible, const struct fsm *fsm,
                                        uint32_t slot)
{
    return visible == NULL || visibility_finds_queue(visible, fsm, slot);
}

#endif
