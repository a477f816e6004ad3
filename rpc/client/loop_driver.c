#include "rpc/client/loop_driver.h"

#include <poll.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "rpc/client/os.h"
#include "rpc/net/ring.h"

#define AGAIN_MS 10u /* Retry interval if libuv cannot poll the descriptor. */

static void on_timer(uv_timer_t *timer)
{
    struct loop_driver *driver = timer->data;
    driver->step(driver);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct loop_driver *driver = poll->data;
    /* Ignore libuv's status, because the engine sees any error when it uses the socket. */
    (void)status;
    (void)events;
    driver->step(driver);
}

static void on_poll_closed(uv_handle_t *handle)
{
    free(handle);
}

/* Stops polling before the engine closes its descriptor. */
static void leave_fd(void *context)
{
    struct loop_driver *driver = context;
    if (driver->poll == NULL) return;
    (void)uv_poll_stop(driver->poll);
    uv_close((uv_handle_t *)driver->poll, on_poll_closed);
    driver->poll = NULL;
    driver->poll_events = 0;
}

void loop_driver_init(struct loop_driver *driver, uv_loop_t *loop, struct call_engine *calls,
                      void (*step)(struct loop_driver *driver))
{
    *driver = (struct loop_driver){.calls = calls, .step = step, .loop = loop};
    calls->dial.leave_fd = leave_fd;
    calls->dial.leave_context = driver;
    (void)uv_timer_init(loop, &driver->timer);
    driver->timer.data = driver;
    uv_unref((uv_handle_t *)&driver->timer);
}

static bool poll_start(struct loop_driver *driver, int fd, short wanted)
{
    int events =
        ((wanted & POLLIN) != 0 ? UV_READABLE : 0) | ((wanted & POLLOUT) != 0 ? UV_WRITABLE : 0);
    if (driver->poll == NULL) {
        uv_poll_t *poll = malloc(sizeof *poll);
        if (poll == NULL) return false;
        if (uv_poll_init(driver->loop, poll, fd) != 0) {
            free(poll);
            return false;
        }
        poll->data = driver;
        driver->poll = poll;
    }
    if (events == driver->poll_events) return true;
    if (uv_poll_start(driver->poll, events, on_poll) != 0) return false;
    driver->poll_events = events;
    return true;
}

void loop_driver_rearm(struct loop_driver *driver, uint64_t due_ms, bool keeps_loop)
{
    short wanted = 0;
    int fd = call_engine_wait_fd(driver->calls, &wanted);
    uint64_t calls_ms = call_engine_due_ms(driver->calls);
    uint64_t now_ms = os_now_ms();
    if (calls_ms < due_ms) due_ms = calls_ms;
    if (fd >= 0 && !poll_start(driver, fd, wanted) && due_ms > now_ms + AGAIN_MS) {
        due_ms = now_ms + AGAIN_MS;
    }
    if (due_ms == UINT64_MAX) {
        (void)uv_timer_stop(&driver->timer);
    } else {
        (void)uv_timer_start(&driver->timer, on_timer, due_ms > now_ms ? due_ms - now_ms : 0, 0);
    }
    if (keeps_loop) {
        uv_ref((uv_handle_t *)&driver->timer);
        if (driver->poll != NULL) uv_ref((uv_handle_t *)driver->poll);
    } else {
        uv_unref((uv_handle_t *)&driver->timer);
        if (driver->poll != NULL) uv_unref((uv_handle_t *)driver->poll);
    }
}

void loop_driver_soon(struct loop_driver *driver)
{
    uv_ref((uv_handle_t *)&driver->timer);
    (void)uv_timer_start(&driver->timer, on_timer, 0, 0);
}

void loop_driver_suspend(struct loop_driver *driver)
{
    leave_fd(driver);
    (void)uv_timer_stop(&driver->timer);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct loop_driver *driver = handle->data;
    driver->closed(driver);
}

void loop_driver_close(struct loop_driver *driver, void (*closed)(struct loop_driver *driver))
{
    KTH_ASSERT(driver->poll == NULL);
    driver->closed = closed;
    uv_close((uv_handle_t *)&driver->timer, on_timer_closed);
}
