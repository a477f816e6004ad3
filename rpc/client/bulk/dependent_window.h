/* dependent_window.h - Sorts the dependent jobs of many list pages by their enqueue order.
 *
 * A scan lists one queue after another, so it can retry only a few links of a chain that alternates
 * between queues. In enqueue order, dependencies come first, and one pass retries the whole chain.
 * Imported jobs can deviate from that order, so the caller must still check each dependency.
 *
 * A cancel needs the opposite order, because cancelling a job starts its cleanups. Siblings, which have
 * the same dependencies, stay oldest first, because a retry without passes gives an ordered group the
 * order of the cancels.
 *
 * Cancelling a holder starts its followers, which can be older than the holder. A cancel's window with
 * a follower is therefore also sorted topologically. */
#ifndef KTH_RPC_CLIENT_BULK_DEPENDENT_WINDOW_H
#define KTH_RPC_CLIENT_BULK_DEPENDENT_WINDOW_H

#include "rpc/client/action_plan.h"

struct dependent_window {
    struct buffer jobs;
    struct buffer dependencies;
    size_t bridge_bytes; /* The part of both buffers that holds bridges. */
    bool cancels;
    bool has_follower;
};

/* Returns true if a retry by filter of @job needs RETRY_STRICT. A discarded job has started before, but
 * below feature level 11, a strict retry would stop it if an operator had overridden its dependency. */
static inline bool dependent_needs_strict_retry(const struct kth_job *job)
{
    return job->state != KTH_JOB_DISCARDED;
}

void dependent_window_init(struct dependent_window *window);
void dependent_window_release(struct dependent_window *window);

/* Adds @job if it has dependencies, or if it is a follower to cancel. Returns false if memory runs out. */
bool dependent_window_add(struct dependent_window *window, const struct kth_job *job);

/* Works alike for a bridge. That is a job which a later pass cancels, but through which one job of the
 * window can wait for another. Sorting removes the bridges. */
bool dependent_window_add_bridge(struct dependent_window *window, const struct kth_job *job);

/* Returns true if the caller must not add another page. */
bool dependent_window_is_full(const struct dependent_window *window);

static inline bool dependent_window_is_empty(const struct dependent_window *window)
{
    return window->jobs.size == 0;
}

/* Returns false if memory runs out. */
bool dependent_window_sort(struct dependent_window *window);

/* Moves the first jobs of the sorted @window into the empty @plan. */
void dependent_window_take(struct dependent_window *window, struct action_plan *plan);

#endif
