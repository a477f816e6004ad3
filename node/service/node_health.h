/* node_health.h - Liveness, readiness and metrics, served from local state.
 *
 * A node is ready if it can serve clients, is a voter and has caught up with the log. Only then is
 * it safe to stop the next node in a rolling restart. Liveness shows only that the event loop is
 * running. Liveness does not depend on other nodes, because a supervisor must not kill a node just
 * for being cut off from the others. Loop thread only. */
#ifndef KTH_NODE_SERVICE_NODE_HEALTH_H
#define KTH_NODE_SERVICE_NODE_HEALTH_H

#include "node/access/user_metrics.h"
#include "node/history/history.h"
#include "node/service/service.h"
#include "node/storage/disk/disk_uv.h"
#include "rpc/server/server.h"

struct node_health {
    const struct node_service *service;
    const struct server *server; /* NULL while the client port is closed. */
    struct disk_uv *disk;
    struct schedule_planner *calendar;
    const struct history *history; /* NULL if no history is kept. */
    uint64_t start_ms;
    bool stopping;
    struct token_expiry_cache tokens;
};

/* Writes the complete result of a QUERY_NODE to @result. */
void node_health_respond(struct node_health *health, const struct query_node *query,
                         struct buffer *result);

#endif
