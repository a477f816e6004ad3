/* acceptor.h - Accepts connections on the listening sockets of one port.
 *
 * A TLS handshake costs as much as twenty requests, so a burst of connections could starve the
 * event loop. Each socket therefore accepts at most `burst_max` connections per iteration,
 * and the rest wait in the kernel's backlog. If the process is out of file descriptors, new
 * connections are closed immediately. Loop thread only. */
#ifndef KTH_RPC_NET_ACCEPTOR_H
#define KTH_RPC_NET_ACCEPTOR_H

#include <uv.h>

#include "rpc/net/listener.h"

#define ACCEPTOR_BURST_MAX 16u

struct acceptor { /* Embedded in its owner. */
    uv_poll_t polls[ADDRESS_LIST_MAX];
    struct listeners listeners;
    int spare_fd; /* Closed briefly to accept a connection when no other descriptor is free. */
    uint32_t burst_max; /* ACCEPTOR_BURST_MAX, unless the owner changes it. */
    uint32_t open_count;
    void (*on_connection)(void *context, int fd);
    void (*closed)(void *context);
    void *context;
};

/* Takes ownership of the sockets and starts accepting. @on_connection receives each connection as a
 * non-blocking descriptor, which it must close. The callback may call acceptor_close(). */
void acceptor_open(struct acceptor *acceptor, uv_loop_t *loop, const struct listeners *listeners,
                   void (*on_connection)(void *context, int fd), void *context);

/* Closes the connections that wait in the kernel's backlog. */
void acceptor_drop_waiting(struct acceptor *acceptor);

/* Closes the sockets, so that no client can connect once this returns. Calls @closed from the event
 * loop, after which the acceptor may be freed. A second call does nothing. */
void acceptor_close(struct acceptor *acceptor, void (*closed)(void *context));

#endif
