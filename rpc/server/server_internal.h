/* server_internal.h - Private state of the RPC server.
 *
 * Each file calls only files on later lines of this list. Events travel back through callbacks.
 *
 * - server.c
 * - connection_reader.c
 * - handlers.c
 * - admission.c
 * - forward.c
 * - old_leader.c
 * - forward_link.c
 * - requests.c, handshake.c
 * - connection.c
 * - request_pool.c
 * - gate.c, id_table.c, server_state.c */
#ifndef KTH_RPC_SERVER_SERVER_INTERNAL_H
#define KTH_RPC_SERVER_SERVER_INTERNAL_H

#include <uv.h>

#include "rpc/net/acceptor.h"
#include "rpc/net/deadline.h"
#include "rpc/net/stream.h"
#include "rpc/server/connection.h"
#include "rpc/server/forward.h"
#include "rpc/server/requests.h"
#include "rpc/server/server.h"

enum server_state { SERVER_OPEN, SERVER_DRAINING, SERVER_STOPPING };

struct server {
    struct server_options options;
    enum server_state state;
    struct acceptor acceptor;
    uv_prepare_t prepare; /* Flushes the output of each event-loop iteration. */
    uv_idle_t idle;       /* Active while deferred work is pending. */
    uv_idle_cb on_idle;   /* Runs the deferred work. */
    struct stream_group group;
    struct deadlines deadlines;
    struct ring connections;
    struct ring dirty;       /* Connections with output to flush. */
    struct ring dirty_links; /* Forwarding links with output to flush. */
    struct ring resumed;     /* Paused connections that can resume. */
    struct ring readers;     /* Connections whose stale query waits for a later iteration. */
    struct deadline later;   /* Wakes the event loop for the connections in `readers`. */
    struct request_pool pool;
    struct forward forward;
    struct gate gate;
    struct deadline gate_opens;
    bool leader_changed;
    struct ring login_retries; /* Failed logins that are waiting for their retry. */
    uint32_t login_retry_count;
    /* The service's rights_index() when the connections' permissions were last checked. */
    uint64_t rights_index;
    uint32_t rejecting;      /* Connections that were accepted only to be rejected. */
    uint32_t request_count;  /* Outstanding requests of all connections. */
    uint64_t memory;         /* Bytes in connection buffers, parked and small held requests. */
    uint64_t evicted_ms;     /* Event-loop time of the last eviction check. */
    uint64_t quiet_until_ms; /* Until then, connections that exceed a limit are not logged. */
    struct server_stats stats;
    struct deadline grace; /* End of the drain's grace period. */
    void (*drained)(void *context);
    void *drained_context;
    bool port_closed;
    bool settle_due;
    uint32_t handles;  /* Handles that have not finished closing. */
    bool closing_base; /* All connections and links are gone, and the handles are closing. */
    void (*stopped)(void *context);
    void *stopped_context;
};

/* Logs an event, formatted as key=value pairs. */
void server_log_event(struct server *server, int level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Schedules another event-loop iteration for the server's deferred work. */
void server_wake(struct server *server);

/* Schedules a check of whether the drain or shutdown is complete. Call this after a connection or
 * link closes. */
void server_settle(struct server *server);

static inline bool server_memory_short(const struct server *server)
{
    return server->memory > server->options.memory_max;
}

/* Returns true if a file descriptor is left for another link or client connection. */
static inline bool server_has_socket(const struct server *server)
{
    uint32_t links = server->forward.link_count;
    uint32_t reserved = server->options.links_reserved;
    return links < reserved ||
           server->stats.connections + links - reserved < server->options.connections_max;
}

#endif
