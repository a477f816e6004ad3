/* loop_lookup.h - DNS resolution for a libuv loop.
 *
 * uv_getaddrinfo() runs at most two lookups at once, so two names that hang would block all others.
 * This module gives each lookup its own thread (see lookup.h). Loop thread only. */
#ifndef KTH_RPC_NET_LOOP_LOOKUP_H
#define KTH_RPC_NET_LOOP_LOOKUP_H

#include <uv.h>

#include "rpc/net/address.h"
#include "rpc/net/lookup.h"

struct loop_lookup;

/* Receives the addresses, which the callee frees with freeaddrinfo(). If @found is NULL, @why is
 * the reason. */
typedef void loop_lookup_done(struct loop_lookup *lookup, struct addrinfo *found, const char *why);

struct loop_lookup {
    uv_poll_t poll;
    struct lookup *running;
    loop_lookup_done *done;
};

/* Starts resolving @address, and returns NULL. @done is later called once from the loop, and
 * @lookup must not move until then. If the lookup cannot start, returns a static message. */
const char *loop_lookup_start(struct loop_lookup *lookup, uv_loop_t *loop,
                              const struct address *address, loop_lookup_done *done);

/* Has `done` called soon, without waiting for the name server. The lookup must be running. */
void loop_lookup_cancel(struct loop_lookup *lookup);

#endif
