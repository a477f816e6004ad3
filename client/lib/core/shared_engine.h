/* shared_engine.h - one engine (calls.h) that many threads use at once, without a thread of its own.
 *
 * Whoever waits for an answer while nobody else does drives: it polls the connection and does what is
 * due for all. The others sleep until their own calls are over, or until the driver has its answer and
 * hands the wheel on. So calls of many threads are pipelined on one connection, and a handle with one
 * thread never switches threads. Any thread, except where said. */
#ifndef KTH_CLIENT_LIB_CORE_SHARED_ENGINE_H
#define KTH_CLIENT_LIB_CORE_SHARED_ENGINE_H

#include <pthread.h>

#include "rpc/client/calls.h"

/* One thread's wait for the calls that it submitted. Used by that thread alone; lies on its stack. */
struct waiter {
    pthread_cond_t changed;
    struct call_list over; /* its calls that are over and not taken yet */
    struct waiter *next;
    struct waiter *previous;
};

struct shared_engine {
    pthread_mutex_t lock; /* of all below, and of the sessions that the handle keeps */
    pthread_cond_t lanes_changed;
    struct calls calls;
    struct waiter *driver; /* polls now; NULL: nobody */
    struct waiter *asleep; /* the others */
    int wake_fd;           /* written to get the driver out of its poll; -1: not needed yet */
    uint64_t polled_due_ms;
    short polled_events;
    /* Inside the lock, before each poll: looks at the calls, may end them, and returns until when the poll may last, at
     * most @due_ms. NULL: nobody wants to. */
    uint64_t (*watch)(void *context, uint64_t now_ms, uint64_t due_ms);
    void *watch_context;
};

/* Requires: share->calls.endpoints was read, and calls_init() called. */
void shared_engine_init(struct shared_engine *share);

/* Requires: no call is open, no thread inside. */
void shared_engine_release(struct shared_engine *share);

/* In a child of fork() whose parent uses @share: closes this process's descriptors and frees its memory; no node
 * hears of it. False: a thread of the parent was inside at the fork, and nothing was done. */
bool shared_engine_drop(struct shared_engine *share) __attribute__((warn_unused_result));

void shared_engine_lock(struct shared_engine *share);
void shared_engine_unlock(struct shared_engine *share);

void waiter_init(struct waiter *waiter);
void waiter_release(struct waiter *waiter); /* requires: all that was submitted was taken */

/* Puts @call on its way; it is this engine's until shared_engine_take() gives it back. Sets its owner and done. */
void shared_engine_submit(struct shared_engine *share, struct waiter *waiter, struct call *call);

/* Blocks until one of the calls that were submitted with @waiter is over, and returns it. Requires: one
 * is on its way or was not taken yet. */
struct call *shared_engine_take(struct shared_engine *share, struct waiter *waiter);

#endif
