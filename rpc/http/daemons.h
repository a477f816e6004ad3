/* daemons.h - Spreads the server's connections over libmicrohttpd daemons, and runs the daemons.
 *
 * To resume one connection, a daemon visits all its suspended connections. Each daemon therefore
 * gets only a few connections, so that a request costs the same however many others are waiting.
 * Daemons start on demand, share the event-loop thread, and last until the server stops.
 *
 * Suspending a connection costs three system calls, so a complete request is at first only held:
 * its callback returns without a response, and the daemon repeats the callback in every run. Such a
 * daemon always reports pending work, so the server runs it only while an exchange can advance.
 * That rule misses work outside an exchange, such as a head that needs a second read. A daemon that
 * has not run for a few milliseconds therefore suspends its held requests. */
#ifndef KTH_RPC_HTTP_DAEMONS_H
#define KTH_RPC_HTTP_DAEMONS_H

#include "rpc/http/http_internal.h"

#define DAEMON_CONNECTIONS 64u

struct http_daemon {
    struct http_daemon *next;
    uint32_t connection_count;
    bool has_resumed;  /* A connection was resumed since the daemon last ran. */
    bool has_ended;    /* An exchange ended in this run, so the next request may be waiting. */
    bool must_suspend; /* The next run suspends the held exchanges. */
    uint32_t held_count;
    uint32_t active_count; /* Exchanges that are neither held nor suspended. */
    struct http *http;
    struct MHD_Daemon *base;
    uv_poll_t poll;  /* Polls the daemon's epoll descriptor. */
    uv_idle_t soon;  /* While active, runs the daemon in every iteration. */
    uv_timer_t hold; /* Sets must_suspend. */
};

/* Returns true if libmicrohttpd can start a daemon with the server's options. */
bool daemons_can_start(struct http *http);

/* Passes the accepted socket @fd to a daemon, or closes it if memory or descriptors run out. */
void daemons_add(struct http *http, int fd);

/* Holds or suspends @exchange, which may already be held. Call this only from a libmicrohttpd
 * callback. */
void daemons_suspend(struct exchange *exchange);

/* Resumes the held or suspended @connection, and runs its daemon by the next loop iteration. */
void daemons_resume(struct http_connection *connection);

/* Closes all connections, which must have been resumed. Adds the closing handles to http->handles.
 * The loop calls @closed for each handle, whose data field is @http. */
void daemons_stop(struct http *http, uv_close_cb closed);

/* Frees the daemons after their handles have closed. */
void daemons_free(struct http *http);

#endif
