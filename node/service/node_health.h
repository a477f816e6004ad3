/* node_health.h - what a node says of itself, at once: that it answers, whether it is ready, and its metrics.
 *
 * Ready is a node if a client that comes now is served and it has its vote and the log: only then may the
 * next one be stopped. That it answers says that the loop turns, and nothing of the others: a node that is
 * alone must not be killed for it. Loop thread. */
#ifndef KTH_NODE_SERVICE_NODE_HEALTH_H
#define KTH_NODE_SERVICE_NODE_HEALTH_H

#include "node/access/user_metrics.h"
#include "node/history/history.h"
#include "node/service/service.h"
#include "node/storage/disk/disk_uv.h"
#include "rpc/server/server.h"

struct node_health {
    const struct node_service *service;
    const struct server *server; /* NULL: clients are not served yet, or no more */
    struct disk_uv *disk;
    struct planner *calendar;
    const struct history *history; /* NULL: none is kept */
    uint64_t start_ms;
    bool stopping;
    struct token_expiry_cache tokens;
};

/* Answers a QUERY_NODE with a whole result. */
void node_health_answer(struct node_health *about, const struct query_node *query,
                        struct buffer *result);

#endif
