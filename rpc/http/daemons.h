/* daemons.h - Spreads the server's connections over libmicrohttpd daemons, and runs the daemons.
 *
 * To resume one connection, a daemon visits all its suspended connections. Each daemon therefore
 * gets only a few connections, so that a request costs the same however many others are waiting.
 * Daemons start on demand, share the event-loop thread, and last until the server stops. */
#ifndef KTH_RPC_HTTP_DAEMONS_H
#define KTH_RPC_HTTP_DAEMONS_H

#include "rpc/http/http_internal.h"

#define DAEMON_CONNECTIONS 64u

struct http_daemon {
    struct http_daemon *next;
    uint32_t connection_count;
    bool has_resumed; /* A connection was resumed since the daemon last ran. */
    struct http *http;
    struct MHD_Daemon *base;
    uv_poll_t poll; /* Polls the daemon's epoll descriptor. */
    uv_idle_t soon; /* While active, runs the daemon in every iteration. */
};

/* Returns true if libmicrohttpd can start a daemon with the server's options. */
bool daemons_can_start(struct http *http);

/* Passes the accepted socket @fd to a daemon, or closes it if memory or descriptors run out. */
void daemons_add(struct http *http, int fd);

/* Resumes the suspended @connection, and runs its daemon by the next event-loop iteration. */
void daemons_resume(struct http_connection *connection);

/* Closes all connections, which must have been resumed. Adds the closing handles to http->handles.
 * The loop calls @closed for each handle, whose data field is @http. */
void daemons_stop(struct http *http, uv_close_cb closed);

/* Frees the daemons after their handles have closed. */
void daemons_free(struct http *http);

#endif
