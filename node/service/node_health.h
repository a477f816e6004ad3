/* node_health.h - Liveness, readiness and metrics, served from local state.
 *
 * readiness.h judges readiness. Liveness shows only that the event loop is running. Liveness does
 * not depend on other nodes, because a supervisor must not kill a node just for being cut off from
 * the others. Loop thread only. */
#ifndef KTH_NODE_SERVICE_NODE_HEALTH_H
#define KTH_NODE_SERVICE_NODE_HEALTH_H

#include "node/access/user_metrics.h"
#include "node/history/history.h"
#include "node/log/log.h"
#include "node/service/http_watch.h"
#include "node/service/readiness.h"
#include "node/service/service.h"
#include "node/storage/disk/disk_uv.h"
#include "rpc/server/server.h"

struct node_health {
    const struct node_service *service;
    struct server *server; /* NULL while the client port is closed. */
    struct disk_uv *disk;
    struct schedule_planner *calendar;
    const struct history *history; /* NULL if no history is kept. */
    const char *metrics_queues;    /* The setting of that name. */
    uint64_t start_ms;
    bool stopping;
    bool was_ready;        /* The node has been ready at least once. */
    enum readiness logged; /* The state that was logged last. */
    uint64_t check_ms;     /* Monotonic time of the next check for the log. */
    struct http_watch http;
    struct token_expiry_cache tokens;
    struct tls_expiry expiry; /* All 0 without TLS. */
    bool certificate_expired; /* One of the certificates in `expiry` has expired. */
    bool http_tls;            /* The HTTP port uses those certificates too. */
};

/* Logs the node's readiness if it has changed, and tells the replica whether forwarding works. Call
 * this at the end of every event-loop iteration. */
void node_health_run(struct node_health *health, struct log *log, uint64_t mono_ms);

/* Returns true if the node is ready, and always writes the text of /readyz to @text_out. */
bool node_health_is_ready(const struct node_health *health, char text_out[READINESS_TEXT_SIZE]);

/* Writes the complete result of a QUERY_NODE to @result. */
void node_health_respond(struct node_health *health, const struct query_node *query,
                         struct buffer *result);

#endif
