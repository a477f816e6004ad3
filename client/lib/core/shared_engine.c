#include "client/lib/core/shared_engine.h"

#include <limits.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"
#include "rpc/client/os.h"

#define AGAIN_MS 10 /* Poll timeout if there is no wake_fd to interrupt the poll. */

void shared_engine_init(struct shared_engine *engine)
{
    engine->wake_fd = -1;
    (void)pthread_mutex_init(&engine->lock, NULL);
    (void)pthread_cond_init(&engine->session_freed, NULL);
}

void shared_engine_release(struct shared_engine *engine)
{
    KTH_ASSERT(engine->driver == NULL);
    KTH_ASSERT(engine->asleep == NULL);
    call_engine_release(&engine->calls);
    if (engine->wake_fd >= 0) (void)close(engine->wake_fd);
    (void)pthread_cond_destroy(&engine->session_freed);
    (void)pthread_mutex_destroy(&engine->lock);
}

/* The mutex and condition variable are not destroyed, because that could block on waiters that
 * exist only in the parent. */
bool shared_engine_drop(struct shared_engine *engine)
{
    if (pthread_mutex_trylock(&engine->lock) != 0) return false;
    call_engine_drop(&engine->calls);
    if (engine->wake_fd >= 0) (void)close(engine->wake_fd);
    return true;
}

void shared_engine_lock(struct shared_engine *engine)
{
    int failed = pthread_mutex_lock(&engine->lock);
    KTH_ASSERT(failed == 0);
}

void shared_engine_unlock(struct shared_engine *engine)
{
    int failed = pthread_mutex_unlock(&engine->lock);
    KTH_ASSERT(failed == 0);
}

void waiter_init(struct waiter *waiter)
{
    *waiter = (struct waiter){0};
    (void)pthread_cond_init(&waiter->changed, NULL);
}

void waiter_release(struct waiter *waiter)
{
    KTH_ASSERT(waiter->over.first == NULL);
    (void)pthread_cond_destroy(&waiter->changed);
}

/* Hands a finished call to its waiter. Runs on the driver thread with the lock held. */
static void note_over(struct call *call)
{
    struct waiter *waiter = call->owner;
    call_list_add(&waiter->over, call);
    (void)pthread_cond_signal(&waiter->changed);
}

static void wake_driver(struct shared_engine *engine)
{
    if (engine->wake_fd >= 0) (void)eventfd_write(engine->wake_fd, 1);
}

/* Disables thread cancellation and returns the previous state. A thread that was cancelled inside
 * the engine would never release the lock or the driver role. */
static int disable_cancellation(void)
{
    int before = 0;
    (void)pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before);
    return before;
}

void shared_engine_submit(struct shared_engine *engine, struct waiter *waiter, struct call *call)
{
    short events = 0;
    int cancel = disable_cancellation();
    call->owner = waiter;
    call->done = note_over;
    shared_engine_lock(engine);
    call_engine_submit(&engine->calls, call);
    if (engine->driver != NULL) {
        call_engine_push(&engine->calls);
        (void)call_engine_wait_fd(&engine->calls, &events);
        if (events != engine->polled_events ||
            call_engine_due_ms(&engine->calls) < engine->polled_due_ms) {
            wake_driver(engine);
        }
    }
    shared_engine_unlock(engine);
    (void)pthread_setcancelstate(cancel, NULL);
}

/* Drives the engine until one of @waiter's calls finishes. Releases the lock while polling. */
static void drive(struct shared_engine *engine, const struct waiter *waiter)
{
    /* The eventfd is created on first use, so that a handle opened before fork() does not share the
     * eventfd with the child. */
    if (engine->wake_fd < 0) engine->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    call_engine_step(&engine->calls);
    while (waiter->over.first == NULL) {
        struct pollfd polled[2] = {{0}, {.fd = engine->wake_fd, .events = POLLIN}};
        uint64_t now_ms = os_now_ms();
        uint64_t due_ms = call_engine_due_ms(&engine->calls);
        if (engine->watch != NULL) due_ms = engine->watch(engine->watch_context, now_ms, due_ms);
        int timeout = -1;
        if (due_ms != UINT64_MAX) {
            uint64_t left = due_ms > now_ms ? due_ms - now_ms : 0;
            timeout = left > INT_MAX ? INT_MAX : (int)left;
        }
        if (engine->wake_fd < 0 && (timeout < 0 || timeout > AGAIN_MS)) timeout = AGAIN_MS;
        polled[0].fd = call_engine_wait_fd(&engine->calls, &polled[0].events);
        engine->polled_events = polled[0].events;
        engine->polled_due_ms = due_ms;
        shared_engine_unlock(engine);
        (void)poll(polled, 2, timeout);
        shared_engine_lock(engine);
        if (polled[1].revents != 0) {
            eventfd_t count = 0;
            (void)eventfd_read(engine->wake_fd, &count);
        }
        call_engine_step(&engine->calls);
    }
}

static void sleep_until_called(struct shared_engine *engine, struct waiter *waiter)
{
    waiter->previous = NULL;
    waiter->next = engine->asleep;
    if (waiter->next != NULL) waiter->next->previous = waiter;
    engine->asleep = waiter;
    (void)pthread_cond_wait(&waiter->changed, &engine->lock);
    if (waiter->next != NULL) waiter->next->previous = waiter->previous;
    if (waiter->previous != NULL) {
        waiter->previous->next = waiter->next;
    } else {
        engine->asleep = waiter->next;
    }
}

struct call *shared_engine_take(struct shared_engine *engine, struct waiter *waiter)
{
    int cancel = disable_cancellation();
    shared_engine_lock(engine);
    while (waiter->over.first == NULL) {
        if (engine->driver != NULL) {
            sleep_until_called(engine, waiter);
            continue;
        }
        engine->driver = waiter;
        drive(engine, waiter);
        engine->driver = NULL;
    }
    /* Wake a sleeping thread to take over as the driver. */
    if (engine->driver == NULL && engine->asleep != NULL) {
        (void)pthread_cond_signal(&engine->asleep->changed);
    }
    struct call *call = waiter->over.first;
    call_list_remove(&waiter->over, call);
    shared_engine_unlock(engine);
    (void)pthread_setcancelstate(cancel, NULL);
    return call;
}
