#include "rpc/client/loop_driver.h"

#include <poll.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "rpc/client/os.h"
#include "rpc/net/ring.h"

#define AGAIN_MS 10u /* Retry interval if libuv cannot poll the descriptor. */

static void on_timer(uv_timer_t *timer)
{
    struct loop_driver *pump = timer->data;
    pump->step(pump);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct loop_driver *pump = poll->data;
    (void)status; /* The engine gets errors from the socket itself. */
    (void)events;
    pump->step(pump);
}

static void on_poll_closed(uv_handle_t *handle)
{
    free(handle);
}

/* Stops polling before the engine closes its descriptor. */
static void leave_fd(void *context)
{
    struct loop_driver *pump = context;
    if (pump->poll == NULL) return;
    (void)uv_poll_stop(pump->poll);
    uv_close((uv_handle_t *)pump->poll, on_poll_closed);
    pump->poll = NULL;
    pump->poll_events = 0;
}

void loop_driver_init(struct loop_driver *pump, uv_loop_t *loop, struct calls *calls,
                      void (*step)(struct loop_driver *pump))
{
    *pump = (struct loop_driver){.calls = calls, .step = step, .loop = loop};
    calls->dial.leave_fd = leave_fd;
    calls->dial.leave_context = pump;
    (void)uv_timer_init(loop, &pump->timer);
    pump->timer.data = pump;
    uv_unref((uv_handle_t *)&pump->timer);
}

static bool poll_start(struct loop_driver *pump, int fd, short wanted)
{
    int events =
        ((wanted & POLLIN) != 0 ? UV_READABLE : 0) | ((wanted & POLLOUT) != 0 ? UV_WRITABLE : 0);
    if (pump->poll == NULL) {
        uv_poll_t *poll = malloc(sizeof *poll);
        if (poll == NULL) return false;
        if (uv_poll_init(pump->loop, poll, fd) != 0) {
            free(poll);
            return false;
        }
        poll->data = pump;
        pump->poll = poll;
    }
    if (events == pump->poll_events) return true;
    if (uv_poll_start(pump->poll, events, on_poll) != 0) return false;
    pump->poll_events = events;
    return true;
}

void loop_driver_rearm(struct loop_driver *pump, uint64_t due_ms, bool keeps_loop)
{
    short wanted = 0;
    int fd = calls_wait_fd(pump->calls, &wanted);
    uint64_t calls_ms = calls_due_ms(pump->calls);
    uint64_t now_ms = os_now_ms();
    if (calls_ms < due_ms) due_ms = calls_ms;
    if (fd >= 0 && !poll_start(pump, fd, wanted) && due_ms > now_ms + AGAIN_MS) {
        due_ms = now_ms + AGAIN_MS;
    }
    if (due_ms == UINT64_MAX) {
        (void)uv_timer_stop(&pump->timer);
    } else {
        (void)uv_timer_start(&pump->timer, on_timer, due_ms > now_ms ? due_ms - now_ms : 0, 0);
    }
    if (keeps_loop) {
        uv_ref((uv_handle_t *)&pump->timer);
        if (pump->poll != NULL) uv_ref((uv_handle_t *)pump->poll);
    } else {
        uv_unref((uv_handle_t *)&pump->timer);
        if (pump->poll != NULL) uv_unref((uv_handle_t *)pump->poll);
    }
}

void loop_driver_soon(struct loop_driver *pump)
{
    uv_ref((uv_handle_t *)&pump->timer);
    (void)uv_timer_start(&pump->timer, on_timer, 0, 0);
}

void loop_driver_rest(struct loop_driver *pump)
{
    leave_fd(pump);
    (void)uv_timer_stop(&pump->timer);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct loop_driver *pump = handle->data;
    pump->closed(pump);
}

void loop_driver_close(struct loop_driver *pump, void (*closed)(struct loop_driver *pump))
{
    KTH_ASSERT(pump->poll == NULL);
    pump->closed = closed;
    uv_close((uv_handle_t *)&pump->timer, on_timer_closed);
}
