#include "rpc/http/linger.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define READ_MAX (1024u * 1024) /* Bytes discarded per event-loop iteration. */

struct linger_socket {
    struct http *http;
    struct ring link;
    struct socket_watch watch;
    int fd;
    uint64_t end_ms;
};

static void linger_end(struct linger_socket *lingering)
{
    socket_watch_end(&lingering->http->watcher, lingering->fd);
    (void)close(lingering->fd);
    ring_remove(&lingering->link);
    lingering->http->linger_count--;
    free(lingering);
}

static void on_event(struct socket_watch *watch)
{
    struct linger_socket *lingering = RING_OWNER(watch, struct linger_socket, watch);
    /* MSG_TRUNC makes a TCP socket discard the received data; see tcp(7). */
    if (recv(lingering->fd, NULL, READ_MAX, MSG_TRUNC | MSG_DONTWAIT) <= 0) linger_end(lingering);
}

void linger_begin(const struct http_connection *connection)
{
    struct http *http = connection->http;
    int unread = 0;
    if (connection->is_cut || http->stopping) return;
    if (ioctl(connection->fd, FIONREAD, &unread) != 0) return;
    if (!connection->has_unread && unread == 0) return;
    struct linger_socket *lingering = calloc(1, sizeof(*lingering));
    if (lingering == NULL) return;
    lingering->http = http;
    lingering->watch.on_event = on_event;
    lingering->end_ms = uv_now(http->options.loop) + LINGER_MS;
    lingering->fd = fcntl(connection->fd, F_DUPFD_CLOEXEC, 0);
    if (lingering->fd < 0 ||
        !socket_watch_begin(&http->watcher, &lingering->watch, lingering->fd, true)) {
        if (lingering->fd >= 0) (void)close(lingering->fd);
        free(lingering);
        return;
    }
    (void)shutdown(lingering->fd, SHUT_WR); /* Signals the end of the response. */
    ring_add(&http->lingering, &lingering->link);
    http->linger_count++;
    if (http->linger_count > http->options.limits.connections / LINGER_DIVISOR + 1) {
        linger_end(RING_OWNER(http->lingering.next, struct linger_socket, link));
    }
}

void linger_sweep(struct http *http, bool all)
{
    uint64_t now_ms = uv_now(http->options.loop);
    struct ring *next;
    for (struct ring *link = http->lingering.next; link != &http->lingering; link = next) {
        struct linger_socket *oldest = RING_OWNER(link, struct linger_socket, link);
        next = link->next;
        if (!all && oldest->end_ms > now_ms) return;
        linger_end(oldest);
    }
}
