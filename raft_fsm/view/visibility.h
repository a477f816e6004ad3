/* visibility.h - Restricts queries to what the client may see (struct fsm_visibility). A NULL
 * visibility allows everything.
 *
 * If a query names a hidden object, the name or id is replaced before the view runs. The view then
 * responds exactly as it does for a missing object. Views that list rows from several queues check
 * each row, and scan at most VISIBILITY_ROWS_MAX rows per page. Owner thread only. */
#ifndef KTH_RAFT_FSM_VIEW_VISIBILITY_H
#define KTH_RAFT_FSM_VIEW_VISIBILITY_H

#include "raft_fsm/command/queries/operate.h"
#include "raft_fsm/state/state.h"

#define VISIBILITY_ROWS_MAX 20000u

/* A client's visibility without its `operate` permissions. */
struct narrowed_visibility {
    struct fsm_visibility base;
    const struct fsm_visibility *whole;
};

/* Returns the visibility with which the view of @query runs. It includes the `operate` permission
 * only if that permission allows @query. The result may point to @memory. */
const struct fsm_visibility *visibility_for(const struct fsm_visibility *visible,
                                            const struct command *query,
                                            struct narrowed_visibility *memory);

/* Returns true if the client may read the contents of the jobs in @queue. */
bool visibility_has_contents(const struct fsm_visibility *visible, struct slice queue);

/* Replaces a hidden job, queue, schedule or batch in @query with an id or name that cannot exist.
 * Returns false if @query requests cluster-wide totals and the client may not see all queues. */
bool visibility_restrict(const struct fsm_visibility *visible, const struct fsm *fsm,
                         struct command *query);

/* Each of these functions returns true if a listing may show the given queue, schedule or batch to
 * the client. @slot does not need to hold an existing queue. */
bool visibility_finds_queue(const struct fsm_visibility *visible, const struct fsm *fsm,
                            uint32_t slot);
bool visibility_has_schedule(const struct fsm_visibility *visible, struct slice name);
bool visibility_has_batch(const struct fsm_visibility *visible, const struct batch *batch);

/* Returns @link with a zero id, unless the client may see the job or batch that it names. */
struct job_link visibility_of_link(const struct fsm_visibility *visible, const struct fsm *fsm,
                                   struct job_link link);

/* Returns a job's error @reason, without the id of a holder in a queue on which the client has no
 * permission. */
struct slice visibility_of_error(const struct fsm_visibility *visible, const struct fsm *fsm,
                                 struct slice reason);

/* Like visibility_finds_queue(), with an inline fast path for unrestricted clients. */
static inline bool visibility_has_queue(const struct fsm_visibility *visible, const struct fsm *fsm,
                                        uint32_t slot)
{
    return visible == NULL || visibility_finds_queue(visible, fsm, slot);
}

#endif
