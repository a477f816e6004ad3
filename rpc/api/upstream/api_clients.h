/* api_clients.h - who asks over HTTP, one for each token: his connections to the node, which checks him there as it checks
 * everybody, and the sessions in which his jobs lie that have a lease alone. So nobody takes the share of another.
 *
 * A visitor is there while a request or a claim holds him, and after it as long as he has a connection (the node ends those
 * on which nothing came for a minute) or such a session. Loop thread only. */
#ifndef KTH_RPC_API_UPSTREAM_API_CLIENTS_H
#define KTH_RPC_API_UPSTREAM_API_CLIENTS_H

#include "rpc/api/upstream/node_conn.h"
#include "rpc/api/upstream/session_pool.h"
#include "rpc/client/values/token.h"
#include "rpc/net/ring.h"

/* With one connection each, and another for what waits, they leave the client port three quarters of its own. */
#define API_CLIENTS_MAX 500u

/* A tenth more is for requests that are never refused for the sake of others (route_is_urgent()). */
#define API_CLIENTS_KEPT_PART 10u

/* Half of them may wait for the node to let them in: a crowd with wrong tokens takes the places of no others. */
#define API_CLIENTS_NEW_PART 2u

struct api_clients {
    uv_loop_t *loop;
    int (*open_fd)(void *context); /* see node_conn.h */
    bool names_each;
    void *context;
    struct ring all; /* who came last is the last */
    uint32_t count;
    uint32_t count_max;
    uint32_t closing; /* further ones */
    uint64_t seed;
    uv_timer_t timer;
    void (*closed)(struct api_clients *api_clients); /* NULL: they are open */
};

struct api_client {
    struct api_clients *api_clients;
    struct ring link;
    struct node_conn node_conn;
    struct session_pool leases;
    uint32_t holders;
    uint64_t hash;      /* of the token */
    struct token token; /* empty: nobody in particular */
};

/* @count_max: API_CLIENTS_MAX, or fewer where descriptors are short: each has up to two connections, of two each. */
void api_clients_init(struct api_clients *api_clients, uv_loop_t *loop,
                      int (*open_fd)(void *context), void *context, uint32_t count_max);

/* Requires: nobody is held. @closed comes from the loop. */
void api_clients_close(struct api_clients *api_clients,
                       void (*closed)(struct api_clients *api_clients));

/* Whoever shows @token, held until api_client_unref(). NULL: there are too many, or no memory. */
struct api_client *api_clients_acquire(struct api_clients *api_clients, const struct token *token,
                                       bool urgent);
void api_client_ref(struct api_client *api_client);
void api_client_unref(struct api_client *api_client);

/* True if he shows no token. */
static inline bool api_client_is_anonymous(const struct api_client *api_client)
{
    return api_client->token.size == 0;
}

#endif
