/* history_sampler.h - keeps the node's history, and answers QUERY_HISTORY and QUERY_QUEUE_HISTORY.
 *
 * How many jobs wait is no move, and is looked up: all queues are gone through every 10 s, a page in each second, so that no
 * number of queues holds the loop. Loop thread. */
#ifndef KTH_NODE_SERVICE_HISTORY_SAMPLER_H
#define KTH_NODE_SERVICE_HISTORY_SAMPLER_H

#include "node/history/history.h"
#include "node/replica/replica.h"
#include "raft_fsm/command/command.h"
#include "rpc/client/values/cursor.h"

struct node_service;

struct history_sampler {
    struct history *history; /* NULL: there was no memory for one */
    uint64_t round_ms;       /* when the next round begins, on the monotonic clock */
    uint64_t page_ms;        /* when the next page of this one is due */
    struct buffer query;
    struct buffer answer;
    size_t cursor_size; /* 0: no round is under way */
    uint8_t cursor[CURSOR_BYTES_MAX];
};

void history_sampler_init(struct history_sampler *figures);
void history_sampler_release(struct history_sampler *figures);

/* At the end of a turn of the loop. Cheap when nothing is due. */
void history_sampler_run(struct history_sampler *figures, const struct node_service *service,
                         struct replica_time now);

/* Answers @query, one of these, with a whole result. Who may not see all queues by @sight gets the figures of those that he
 * may. */
void history_sampler_answer(const struct history_sampler *figures, const struct command *query,
                            const struct fsm_visibility *visible, uint64_t wall_ms,
                            struct buffer *result);

#endif
