/* proxy.h - A TCP proxy in front of one node that drops traffic on demand.
 *
 * A separate thread accepts connections on 127.0.0.1 and forwards bytes. cluster_behind() makes
 * a node advertise the proxy's port, so that all of its clients connect through the proxy. */
#ifndef KTH_TESTS_INTEGRATION_HARNESS_PROXY_H
#define KTH_TESTS_INTEGRATION_HARNESS_PROXY_H

#include <stdint.h>

struct proxy;

enum proxy_mode {
    PROXY_PASS,
    PROXY_SWALLOW, /* requests reach the node; what it answers is lost, and so is all later on that
                    * connection */
    PROXY_CUT,     /* connections are reset, new ones too */
    PROXY_SILENT,  /* nothing passes, as on a network that is split; it goes on after that */
};

/* These faults affect only clients. Requests forwarded by other nodes pass through, and so does
 * a client with this name. Observers use the name, because they too may be redirected to a
 * proxy. */
#define PROXY_PASS_NAME "past-proxy"

/* Ends the program if the system has no socket or thread. */
struct proxy *proxy_start(uint16_t port, uint16_t node_port);
void proxy_stop(struct proxy *proxy); /* NULL is fine */

/* In force when it returns: what is sent from then on meets @mode. */
void proxy_set(struct proxy *proxy, enum proxy_mode mode);

/* Connections on which an answer was swallowed and that are still open. */
unsigned proxy_swallowed(struct proxy *proxy);

#endif
