#include "rpc/http/watch.h"

#include <sys/epoll.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"

#define EVENTS_MAX 64 /* Events handled per event-loop iteration. */

static void on_ready(uv_poll_t *poll, int status, int events)
{
    const struct watcher *watcher = poll->data;
    struct epoll_event ready[EVENTS_MAX];
    (void)status;
    (void)events;
    int count = epoll_wait(watcher->fd, ready, EVENTS_MAX, 0);
    for (int i = 0; i < count; i++) {
        struct watch *watch = ready[i].data.ptr;
        watch->on_event(watch);
    }
}

bool watcher_open(struct watcher *watcher, uv_loop_t *loop)
{
    watcher->fd = epoll_create1(EPOLL_CLOEXEC);
    if (watcher->fd < 0) return false;
    watcher->poll.data = watcher;
    int code = uv_poll_init(loop, &watcher->poll, watcher->fd);
    if (code == 0) code = uv_poll_start(&watcher->poll, UV_READABLE, on_ready);
    KTH_ASSERT(code == 0); /* An epoll descriptor can always be polled. */
    return true;
}

void watcher_close(struct watcher *watcher, uv_close_cb closed, void *data)
{
    watcher->poll.data = data;
    uv_close((uv_handle_t *)&watcher->poll, closed);
    (void)close(watcher->fd);
}

bool watch_begin(struct watcher *watcher, struct watch *watch, int fd, bool for_reading)
{
    /* EPOLLHUP and EPOLLERR are always reported. */
    struct epoll_event event = {.events = for_reading ? EPOLLIN : EPOLLRDHUP, .data.ptr = watch};
    return epoll_ctl(watcher->fd, EPOLL_CTL_ADD, fd, &event) == 0;
}

void watch_end(struct watcher *watcher, int fd)
{
    int code = epoll_ctl(watcher->fd, EPOLL_CTL_DEL, fd, NULL);
    KTH_ASSERT(code == 0);
}
