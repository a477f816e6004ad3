/* loop_lookup.h - DNS resolution for a libuv loop.
 *
 * uv_getaddrinfo() runs at most two lookups at once, so two names that hang would block all others.
 * This module gives each lookup its own thread (see lookup.h). If a lookup fails or takes more than
 * LOOKUP_WAIT_MS, the caller gets the name's last known addresses, unless the name server reported
 * that the name does not exist. Loop thread only. */
#ifndef KTH_RPC_NET_DNS_LOOP_LOOKUP_H
#define KTH_RPC_NET_DNS_LOOP_LOOKUP_H

#include <uv.h>

#include "rpc/net/address.h"
#include "rpc/net/dns/lookup.h"

struct loop_lookup;

/* Receives at least one address. @found is valid only during the call. If @found is NULL, @why is
 * the reason. */
typedef void loop_lookup_done(struct loop_lookup *lookup, const struct host_addresses *found,
                              const char *why);

struct loop_lookup {
    uv_poll_t poll;         /* Open only if `running` is set. */
    uv_timer_t timer;       /* Ends the wait for a name that has last known addresses. */
    uint32_t handle_count;  /* How many of the two handles have not finished closing. */
    struct lookup *running; /* NULL if the lookup could not start. */
    struct address name;
    loop_lookup_done *done;
    bool uses_last_known; /* `done` received the last known addresses, which may be outdated. */
};

/* Starts resolving @address, and returns NULL. @done is later called once from the loop, and
 * @lookup must not move until then. If the lookup cannot start, returns a static message. */
const char *loop_lookup_start(struct loop_lookup *lookup, uv_loop_t *loop,
                              const struct address *address, loop_lookup_done *done);

/* Has `done` called soon, without waiting for the name server. The lookup must be running. */
void loop_lookup_cancel(struct loop_lookup *lookup);

#endif
