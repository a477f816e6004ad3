/* The connections, clock and randomness of the simulated workers. network.c implements them with
 * sockets, and trace_main.c with scripted nodes and a virtual clock. There is only one thread. */
#ifndef KTH_TESTS_BENCH_FLEET_NETWORK_H
#define KTH_TESTS_BENCH_FLEET_NETWORK_H

#include <stdint.h>

#define NODES 3
#define NEVER INT64_MAX

/* These replace the HTTP status if there is no response. */
#define STATUS_FAILED 0
#define STATUS_STALE  1 /* The node has closed a reused connection. */

struct connection {
    /* `response` includes the head, and is valid during the call. */
    void (*on_response)(struct connection *connection, int status, const char *response);
    void *owner;
    int node;
    struct stream *stream; /* NULL while the connection is closed. */
};

/* Sends a request, and connects first if necessary. The callback runs after this call returns. */
void connection_send(struct connection *connection, const char *method_and_target,
                     const char *body);
/* Closes the connection if it is open. A pending request gets no callback. */
void connection_close(struct connection *connection);

/* Sets the nodes' loopback ports. The process exits if it runs out of files, ports or memory. */
void network_init(const uint16_t ports[NODES], bool uses_tls, const char *cluster_id);
/* Advances the clock by a small step, and delivers the responses that have arrived. */
void network_step(void);
int64_t network_now_ms(void);
/* Returns a number from 0 to `limit` - 1. */
int64_t network_random(int64_t limit);
/* Returns the number of connection attempts so far. */
uint64_t network_connects(void);

#endif
