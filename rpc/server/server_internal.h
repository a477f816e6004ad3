/* server_internal.h - the server itself, for the files that make it up. */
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
    uv_prepare_t prepare; /* writes what has gathered in a loop turn */
    uv_idle_t idle;       /* active while something below asks for another turn */
    struct stream_group group;
    struct deadlines deadlines;
    struct ring connections;
    struct ring dirty;       /* connections */
    struct ring dirty_links; /* of forward */
    struct ring resumed;     /* connections */
    struct ring readers;     /* connections whose stale query has to wait for a later turn */
    struct deadline later;   /* and then there is one */
    struct request_pool pool;
    struct forward forward;
    bool leader_changed;
    struct ring doubts; /* of connections whose log-in has failed once */
    uint32_t doubt_count;
    uint64_t rights_index;  /* the service's, when it was last looked at who may stay */
    uint32_t refusing;      /* connections that are only told that there are too many */
    uint32_t request_count; /* outstanding, of all connections */
    uint64_t memory;        /* in buffers of connections */
    uint64_t relieved_ms; /* when a connection was last closed to make room; on the loop's clock */
    struct server_stats stats;
    struct deadline grace; /* draining */
    void (*drained)(void *context);
    void *drained_context;
    bool port_closed;
    bool settle_due;
    uint32_t handles;  /* of libuv and of net, that are still to close */
    bool closing_base; /* connections and links are gone, the rest is closing */
    void (*stopped)(void *context);
    void *stopped_context;
};

/* Words for the operator: key=value text. */
void server_log_event(struct server *server, int level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Have another loop turn before the loop waits. */
void server_wake(struct server *server);

/* A connection, request or link has gone: see if draining or stopping is done. */
void server_settle(struct server *server);

static inline bool server_memory_short(const struct server *server)
{
    return server->memory > server->options.memory_max;
}

#endif
