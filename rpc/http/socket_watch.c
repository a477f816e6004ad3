#include "rpc/http/socket_watch.h"

#include <sys/epoll.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"

#define EVENTS_MAX 256 /* Events handled per event-loop iteration. */

static void on_ready(uv_poll_t *poll, int status, int events)
{
    const struct socket_watcher *watcher = poll->data;
    struct epoll_event ready[EVENTS_MAX];
    (void)status;
    (void)events;
    int count = epoll_wait(watcher->fd, ready, EVENTS_MAX, 0);
    for (int i = 0; i < count; i++) {
        struct socket_watch *watch = ready[i].data.ptr;
        watch->on_event(watch);
    }
}

bool socket_watcher_open(struct socket_watcher *watcher, uv_loop_t *loop)
{
    watcher->fd = epoll_create1(EPOLL_CLOEXEC);
    if (watcher->fd < 0) return false;
    watcher->poll.data = watcher;
    int code = uv_poll_init(loop, &watcher->poll, watcher->fd);
    if (code == 0) code = uv_poll_start(&watcher->poll, UV_READABLE, on_ready);
    KTH_ASSERT(code == 0); /* An epoll descriptor can always be polled. */
    return true;
}

void socket_watcher_close(struct socket_watcher *watcher, uv_close_cb closed, void *data)
{
    watcher->poll.data = data;
    uv_close((uv_handle_t *)&watcher->poll, closed);
    (void)close(watcher->fd);
}

bool socket_watch_begin(struct socket_watcher *watcher, struct socket_watch *watch, int fd,
                        bool for_reading)
{
    /* EPOLLHUP and EPOLLERR are always reported. */
    struct epoll_event event = {.events = for_reading ? EPOLLIN : EPOLLRDHUP, .data.ptr = watch};
    return epoll_ctl(watcher->fd, EPOLL_CTL_ADD, fd, &event) == 0;
}

void socket_watch_end(struct socket_watcher *watcher, int fd)
{
    int code = epoll_ctl(watcher->fd, EPOLL_CTL_DEL, fd, NULL);
    KTH_ASSERT(code == 0);
}
