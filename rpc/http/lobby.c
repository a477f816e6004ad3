#include "rpc/http/lobby.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"
#include "rpc/http/daemons.h"

/* On a busy server, the slice grows to this fraction of the iteration's other work, so that the
 * server still admits a failed node's clients. */
#define BUSY_DIVISOR 4u
#define SLICE_MS_MAX 100u

#define OVERDUE_EVERY 4u

struct waiting_socket {
    struct http *http;
    struct ring link;
    struct socket_watch watch;
    uint64_t overdue_at_ms;
    int fd;
};

static uint64_t clock_ms(void)
{
    return uv_hrtime() / 1000000;
}

static struct waiting_socket *socket_of(struct ring *link)
{
    return RING_OWNER(link, struct waiting_socket, link);
}

/* Removes and frees @waiting, and returns its descriptor. */
static int take(struct http *http, struct waiting_socket *waiting)
{
    int fd = waiting->fd;
    ring_remove(&waiting->link);
    socket_watch_end(&http->watcher, fd);
    free(waiting);
    http->lobby.count--;
    if (http->lobby.count == 0) (void)uv_idle_stop(&http->lobby.slice);
    return fd;
}

static void on_hangup(struct socket_watch *watch)
{
    struct waiting_socket *waiting = RING_OWNER(watch, struct waiting_socket, watch);
    (void)close(take(waiting->http, waiting));
}

static void admit_next(struct http *http)
{
    struct lobby *lobby = &http->lobby;
    struct waiting_socket *oldest = socket_of(lobby->sockets.next);
    bool is_overdue = lobby->handshakes % OVERDUE_EVERY == 0 && clock_ms() >= oldest->overdue_at_ms;
    int fd = take(http, is_overdue ? oldest : socket_of(lobby->sockets.previous));
    /* The watcher may not have reported a hangup yet. */
    if (poll(&(struct pollfd){.fd = fd, .events = POLLRDHUP}, 1, 0) > 0) {
        (void)close(fd);
        return;
    }
    lobby->handshakes++;
    daemons_add(http, fd);
}

static void on_slice(uv_idle_t *idle)
{
    struct http *http = idle->data;
    struct lobby *lobby = &http->lobby;
    uint64_t start_ms = clock_ms();
    uint64_t share_ms = MIN((start_ms - lobby->since_ms) / BUSY_DIVISOR, SLICE_MS_MAX);
    do {
        admit_next(http);
        lobby->since_ms = clock_ms();
    } while (lobby->count > 0 && lobby->since_ms - start_ms < MAX(share_ms, LOBBY_SLICE_MS));
}

void lobby_init(struct http *http, const struct listeners *listeners)
{
    ring_init(&http->lobby.sockets);
    int code = uv_idle_init(http->options.loop, &http->lobby.slice);
    KTH_ASSERT(code == 0);
    http->lobby.slice.data = http;
    if (http->options.tls == NULL) return;
    /* If a socket were admitted before its ClientHello, the handshake would run outside the slice.
     * The kernel therefore holds a connection until its first bytes arrive, or for a second. */
    const int seconds = 1;
    for (uint32_t i = 0; i < listeners->count; i++) {
        (void)setsockopt(listeners->fds[i], IPPROTO_TCP, TCP_DEFER_ACCEPT, &seconds,
                         sizeof(seconds));
    }
}

void lobby_add(struct http *http, int fd)
{
    struct lobby *lobby = &http->lobby;
    struct waiting_socket *waiting = malloc(sizeof(*waiting));
    if (waiting == NULL || !socket_watch_begin(&http->watcher, &waiting->watch, fd, false)) {
        free(waiting);
        (void)close(fd);
        return;
    }
    *waiting = (struct waiting_socket){
        .http = http,
        .watch = {.on_event = on_hangup},
        .overdue_at_ms = clock_ms() + LOBBY_OVERDUE_MS,
        .fd = fd,
    };
    ring_add(&lobby->sockets, &waiting->link);
    lobby->count++;
    if (lobby->count > 1) return;
    lobby->since_ms = clock_ms();
    (void)uv_idle_start(&lobby->slice, on_slice);
}

void lobby_clear(struct http *http)
{
    while (http->lobby.count > 0) {
        (void)close(take(http, socket_of(http->lobby.sockets.next)));
    }
}
