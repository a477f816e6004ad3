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
#define VISITORS_MAX 500u

/* A tenth more is for requests that are never refused for the sake of others (route_is_urgent()). */
#define VISITORS_KEPT_PART 10u

/* Half of them may wait for the node to let them in: a crowd with wrong tokens takes the places of no others. */
#define VISITORS_NEW_PART 2u

struct visitors {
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
    void (*closed)(struct visitors *visitors); /* NULL: they are open */
};

struct visitor {
    struct visitors *visitors;
    struct ring link;
    struct uplink uplink;
    struct leases leases;
    uint32_t holders;
    uint64_t hash;      /* of the token */
    struct token token; /* empty: nobody in particular */
};

/* @count_max: VISITORS_MAX, or fewer where descriptors are short: each has up to two connections, of two each. */
void visitors_init(struct visitors *visitors, uv_loop_t *loop, int (*open_fd)(void *context),
                   void *context, uint32_t count_max);

/* Requires: nobody is held. @closed comes from the loop. */
void visitors_close(struct visitors *visitors, void (*closed)(struct visitors *visitors));

/* Whoever shows @token, held until visitor_leave(). NULL: there are too many, or no memory. */
struct visitor *visitors_find(struct visitors *visitors, const struct token *token, bool urgent);
void visitor_hold(struct visitor *visitor);
void visitor_leave(struct visitor *visitor);

/* True if he shows no token. */
static inline bool visitor_is_anonymous(const struct visitor *visitor)
{
    return visitor->token.size == 0;
}

#endif
