#include "rpc/net/acceptor.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"

static int spare_open(void)
{
    return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

/* Drops one pending connection when the process is out of descriptors, because the connection would
 * otherwise wake the event loop forever. Gives up the spare descriptor briefly to accept and close
 * the connection. Returns false if no connection could be accepted. */
static bool drop_connection(struct acceptor *acceptor, int listener)
{
    if (acceptor->spare_fd >= 0) (void)close(acceptor->spare_fd);
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    if (fd >= 0) (void)close(fd);
    acceptor->spare_fd = spare_open();
    return fd >= 0;
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct acceptor *acceptor = poll->data;
    int listener = acceptor->listeners.fds[poll - acceptor->polls];
    (void)status;
    (void)events;
    for (unsigned i = 0; i < acceptor->burst_max && acceptor->closed == NULL; i++) {
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd >= 0) {
            acceptor->on_connection(acceptor->context, fd);
        } else if (errno == EMFILE || errno == ENFILE) {
            if (!drop_connection(acceptor, listener)) return;
        } else if (errno != EINTR && errno != ECONNABORTED) {
            return;
        }
    }
}

void acceptor_open(struct acceptor *acceptor, uv_loop_t *loop, const struct listeners *listeners,
                   void (*on_connection)(void *context, int fd), void *context)
{
    KTH_ASSERT(listeners->count <= ADDRESS_LIST_MAX);
    *acceptor = (struct acceptor){
        .listeners = *listeners,
        .spare_fd = spare_open(),
        .burst_max = ACCEPTOR_BURST_MAX,
        .open_count = listeners->count,
        .on_connection = on_connection,
        .context = context,
    };
    for (uint32_t i = 0; i < listeners->count; i++) {
        uv_poll_t *poll = &acceptor->polls[i];
        int code = uv_poll_init(loop, poll, listeners->fds[i]);
        KTH_ASSERT(code == 0); /* A socket can always be polled. */
        poll->data = acceptor;
        code = uv_poll_start(poll, UV_READABLE, on_ready);
        KTH_ASSERT(code == 0);
    }
}

void acceptor_drop_waiting(struct acceptor *acceptor)
{
    for (uint32_t i = 0; i < acceptor->listeners.count; i++) {
        unsigned left = SOMAXCONN;
        while (left > 0 && drop_connection(acceptor, acceptor->listeners.fds[i])) {
            left--;
        }
    }
}

static void on_poll_closed(uv_handle_t *handle)
{
    struct acceptor *acceptor = handle->data;
    acceptor->open_count--;
    if (acceptor->open_count == 0) acceptor->closed(acceptor->context);
}

void acceptor_close(struct acceptor *acceptor, void (*closed)(void *context))
{
    KTH_ASSERT(closed != NULL);
    if (acceptor->closed != NULL) return;
    KTH_ASSERT(acceptor->listeners.count > 0);
    acceptor->closed = closed;
    for (uint32_t i = 0; i < acceptor->listeners.count; i++) {
        uv_close((uv_handle_t *)&acceptor->polls[i], on_poll_closed);
    }
    listeners_close(&acceptor->listeners); /* libuv no longer polls them. */
    if (acceptor->spare_fd >= 0) (void)close(acceptor->spare_fd);
}
