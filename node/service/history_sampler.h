/* history_sampler.h - Samples queue sizes for the history, and serves QUERY_HISTORY,
 * QUERY_QUEUE_HISTORY and QUERY_TASKS.
 *
 * Job state transitions do not reveal how many jobs are waiting, so the sampler scans all queues
 * every 10 seconds. It reads one page of the queue list per second, so that a large number of
 * queues cannot stall the event loop. Loop thread only. */
#ifndef KTH_NODE_SERVICE_HISTORY_SAMPLER_H
#define KTH_NODE_SERVICE_HISTORY_SAMPLER_H

#include "node/history/history.h"
#include "node/replica/replica.h"
#include "raft_fsm/command/command.h"
#include "rpc/client/values/cursor.h"

struct node_service;

struct history_sampler {
    struct history *history; /* NULL if the allocation failed. */
    uint64_t scan_ms;        /* Monotonic time of the next scan. */
    uint64_t page_ms;        /* When the next page of the current scan is due. */
    struct buffer query;
    struct buffer answer;
    size_t cursor_size; /* 0 if no scan is in progress. */
    uint8_t cursor[CURSOR_BYTES_MAX];
};

void history_sampler_init(struct history_sampler *sampler);
void history_sampler_release(struct history_sampler *sampler);

/* Samples the next page of the queue list if that page is due. Call this at the end of every
 * event-loop iteration. */
void history_sampler_run(struct history_sampler *sampler, const struct node_service *service,
                         struct replica_time now);

/* Writes the complete result of the history query @query to @result. The result covers only the
 * queues that @visible allows. NULL allows all queues. */
void history_sampler_respond(const struct history_sampler *sampler, const struct command *query,
                             const struct fsm_visibility *visible, uint64_t wall_ms,
                             struct buffer *result);

#endif
