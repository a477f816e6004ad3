/* lobby.h - Admission control for TLS handshakes.
 *
 * A handshake costs as much as twenty requests. If a fleet reconnects and is served in order of
 * arrival, every client times out just before its turn and connects again, so the overload never
 * ends. Accepted sockets therefore wait here, before any TLS state exists, under these rules:
 *
 * - Handshakes get only a slice of each event-loop iteration, so open connections stay responsive.
 * - The newest socket goes first, because its client has the most time left.
 * - A socket whose client has left gets no handshake.
 * - Overdue sockets get every fourth handshake, so that health probes and other clients that do not
 *   reconnect are served before the overload ends. */
#ifndef KTH_RPC_HTTP_LOBBY_H
#define KTH_RPC_HTTP_LOBBY_H

#include <uv.h>

#include "rpc/net/listener.h"
#include "rpc/net/ring.h"

/* A request takes several iterations, and the packages suspect a node after 250 ms of silence. */
#define LOBBY_SLICE_MS 10u
/* The packages give up on a node after 4 s, and the shipped health probes after 5 s. */
#define LOBBY_OVERDUE_MS 4100u

struct http;

struct lobby {
    struct ring sockets; /* Oldest first. */
    uint32_t count;
    uv_idle_t slice;     /* Active while sockets wait. Its data is the server, which closes it. */
    uint64_t since_ms;   /* When the sockets began to wait for the next slice. */
    uint32_t handshakes; /* May wrap around. */
};

/* Initializes the server's lobby for the connections from @listeners. */
void lobby_init(struct http *http, const struct listeners *listeners);

/* Takes ownership of the accepted socket @fd, and passes it to a daemon in a later iteration. */
void lobby_add(struct http *http, int fd);

/* Closes all waiting sockets. */
void lobby_clear(struct http *http);

#endif
