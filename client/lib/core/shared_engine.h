/* shared_engine.h - Shares one engine (call_engine.h) among threads, without a background thread.
 *
 * This is the leader/followers pattern. One waiting thread, the driver, polls the connection and
 * does the I/O for all threads. Every other thread sleeps until its call finishes, or until the
 * driver wakes it to become the next driver. Calls from many threads are thus pipelined on one
 * connection, and a single-threaded program needs no context switch. Thread-safe unless noted. */
#ifndef KTH_CLIENT_LIB_CORE_SHARED_ENGINE_H
#define KTH_CLIENT_LIB_CORE_SHARED_ENGINE_H

#include <pthread.h>

#include "rpc/client/call_engine.h"

/* Tracks the calls that one thread has submitted and is waiting for. Lives on that thread's
 * stack. */
struct waiter {
    pthread_cond_t changed;
    struct call_list over; /* Finished calls that shared_engine_take() has not returned yet. */
    struct waiter *next;
    struct waiter *previous;
};

struct shared_engine {
    pthread_mutex_t lock; /* Protects the fields below and the handle's sessions. */
    pthread_cond_t session_freed;
    struct call_engine calls;
    struct waiter *driver; /* The polling thread, or NULL. */
    struct waiter *asleep; /* The other waiting threads. */
    int wake_fd;           /* Interrupts the driver's poll. -1 until first needed. */
    uint64_t polled_due_ms;
    short polled_events;
    /* Optional hook that runs with the lock held before each poll. The hook may end calls with an
     * error. It returns the poll's deadline, which must not be later than @due_ms. */
    uint64_t (*watch)(void *context, uint64_t now_ms, uint64_t due_ms);
    void *watch_context;
};

/* Initializes the shared state. Call this after endpoints_parse() and call_engine_init(). */
void shared_engine_init(struct shared_engine *engine);

/* Frees the engine. No call may be open, and no other thread may be using the engine. */
void shared_engine_release(struct shared_engine *engine);

/* Frees a forked child's copy of an engine that the parent uses, without sending anything. Returns
 * false and does nothing if a parent thread held the lock during the fork. */
bool shared_engine_drop(struct shared_engine *engine) __attribute__((warn_unused_result));

void shared_engine_lock(struct shared_engine *engine);
void shared_engine_unlock(struct shared_engine *engine);

void waiter_init(struct waiter *waiter);
/* shared_engine_take() must have returned all of the waiter's calls first. */
void waiter_release(struct waiter *waiter);

/* Submits @call and overwrites its `owner` and `done`. The engine owns the call until
 * shared_engine_take() returns it. */
void shared_engine_submit(struct shared_engine *engine, struct waiter *waiter, struct call *call);

/* Blocks until one of @waiter's calls has finished, and returns that call. The waiter must have at
 * least one submitted call that this function has not returned yet. */
struct call *shared_engine_take(struct shared_engine *engine, struct waiter *waiter);

#endif
