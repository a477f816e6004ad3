/* socket_watch.h - A separate epoll set for the sockets that libmicrohttpd does not poll.
 *
 * libmicrohttpd stops polling a suspended connection, so the server needs this set to notice when
 * the client disconnects. Use this module only on the event-loop thread. */
#ifndef KTH_RPC_HTTP_SOCKET_WATCH_H
#define KTH_RPC_HTTP_SOCKET_WATCH_H

#include <stdint.h>
#include <uv.h>

struct socket_watch {
    /* The callback may call socket_watch_end() for its own socket, but not for any other. */
    void (*on_event)(struct socket_watch *watch);
};

struct socket_watcher {
    int fd;
    uv_poll_t poll;
};

/* Creates the epoll set. Returns false if no file descriptor is available, in which case the
 * watcher must not be closed. */
bool socket_watcher_open(struct socket_watcher *watcher, uv_loop_t *loop);

/* Closes the epoll set, which must be empty. @closed may free the watcher, and receives a handle
 * whose data field is @data. */
void socket_watcher_close(struct socket_watcher *watcher, uv_close_cb closed, void *data);

/* Watches @fd for a hangup, or for readable data if @for_reading is set. The callback is
 * level-triggered. Returns false if the kernel is out of memory. */
bool socket_watch_begin(struct socket_watcher *watcher, struct socket_watch *watch, int fd,
                        bool for_reading);

/* Stops watching @fd. Call this before closing @fd. */
void socket_watch_end(struct socket_watcher *watcher, int fd);

#endif
