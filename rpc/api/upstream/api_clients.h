/* api_clients.h - State for each HTTP access token: its connections to the node and its pooled
 * sessions.
 *
 * The node authenticates and limits these connections in the same way as external connections, so
 * one user cannot consume another user's capacity. If an HTTP worker claims jobs without opening a
 * session, a pooled session holds the leases.
 *
 * A struct api_client is freed once it has no references, open connections or pooled sessions. The
 * node closes a connection after one idle minute. Use this module only on the event-loop thread. */
#ifndef KTH_RPC_API_UPSTREAM_API_CLIENTS_H
#define KTH_RPC_API_UPSTREAM_API_CLIENTS_H

#include "rpc/api/upstream/node_conn.h"
#include "rpc/api/upstream/session_pool.h"
#include "rpc/client/values/token.h"
#include "rpc/net/ring.h"

/* Each client normally has two connections to the node, one for long polls and one for other calls.
 * At this limit, HTTP clients therefore use about a quarter of the client port's connections. */
#define API_CLIENTS_MAX 500u

/* Urgent requests (route_is_urgent()) may exceed the limit on clients by one tenth. */
#define API_CLIENTS_RESERVE_DIVISOR 10u

/* At most half of the clients may be waiting for authentication, so a flood of invalid tokens
 * cannot displace authenticated clients. */
#define API_CLIENTS_UNAUTHENTICATED_DIVISOR 2u

struct api_clients {
    uv_loop_t *loop;
    int (*open_fd)(void *context); /* See node_conn.h. */
    bool always_send_from;
    void *context;
    struct ring all; /* Least recently used first. */
    uint32_t count;
    uint32_t count_max;
    uint32_t closing; /* Clients being closed; not included in `count`. */
    uint64_t seed;
    uv_timer_t timer;
    void (*closed)(struct api_clients *api_clients); /* NULL until api_clients_close(). */
};

struct api_client {
    struct api_clients *api_clients;
    struct ring link;
    struct node_conn node_conn;
    struct session_pool leases;
    uint32_t ref_count;
    uint64_t hash;      /* Hash of the access token. */
    struct token token; /* Empty for the anonymous user. */
};

/* Initializes the set. @count_max is API_CLIENTS_MAX, or less if file descriptors are scarce. A
 * client normally has up to two connections, and each connection uses two descriptors. */
void api_clients_init(struct api_clients *api_clients, uv_loop_t *loop,
                      int (*open_fd)(void *context), void *context, uint32_t count_max);

/* Closes all clients, none of which may still be referenced. @closed is called from the event
 * loop. */
void api_clients_close(struct api_clients *api_clients,
                       void (*closed)(struct api_clients *api_clients));

/* Finds or creates the client for @token. Release it with api_client_unref(). Returns NULL at the
 * client limit or if allocation fails. */
struct api_client *api_clients_acquire(struct api_clients *api_clients, const struct token *token,
                                       bool urgent);
void api_client_ref(struct api_client *api_client);
void api_client_unref(struct api_client *api_client);

/* Returns true if the client has no access token. */
static inline bool api_client_is_anonymous(const struct api_client *api_client)
{
    return api_client->token.size == 0;
}

#endif
