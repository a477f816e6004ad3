/* retry_window.h - Merges the dependent jobs of many list pages in enqueue order.
 *
 * A scan lists one queue after another, so it can retry only a few links of a chain that alternates
 * between queues. In enqueue order, dependencies come first, and one pass retries the whole chain.
 * Imported jobs can deviate from that order, so the caller must still check each dependency. */
#ifndef KTH_RPC_CLIENT_BULK_RETRY_WINDOW_H
#define KTH_RPC_CLIENT_BULK_RETRY_WINDOW_H

#include "rpc/client/action_plan.h"

struct retry_window {
    struct buffer jobs;
    struct buffer dependencies;
};

void retry_window_init(struct retry_window *window);
void retry_window_release(struct retry_window *window);

/* Adds @job if it has dependencies. Returns false if memory runs out. */
bool retry_window_add(struct retry_window *window, const struct kth_job *job);

/* Returns true if the caller must not add another page. */
bool retry_window_is_full(const struct retry_window *window);

static inline bool retry_window_is_empty(const struct retry_window *window)
{
    return window->jobs.size == 0;
}

void retry_window_sort(struct retry_window *window);

/* Moves the oldest jobs of the sorted @window into the empty @plan of a retry. */
void retry_window_take(struct retry_window *window, struct action_plan *plan);

#endif
