/* deadline.h - A two-level timer wheel that runs many deadlines on one libuv timer.
 *
 * Each slot of the first wheel covers @tick_ms. Each slot of the second wheel covers one revolution
 * of the first wheel. Arming, moving and canceling a deadline take O(1) time and no system call, so
 * an idle timeout can be rearmed on every read. A distant deadline waits in the second wheel and
 * costs nothing until shortly before it is due.
 *
 * A deadline never fires early, and fires at most about one tick late. Time comes from uv_now(), so
 * it does not advance within a callback. Loop thread only. */
#ifndef KTH_RPC_NET_DEADLINE_H
#define KTH_RPC_NET_DEADLINE_H

#include <stdint.h>
#include <uv.h>

#include "rpc/net/ring.h"

#define DEADLINE_SLOTS 256u

struct deadlines {
    uv_timer_t timer; /* Active while any deadline is armed. */
    uint32_t tick_ms;
    uint32_t armed_count;
    uint64_t tick_next; /* First tick whose slot has not been processed. */
    uint64_t tick_wake; /* Tick for which the active timer is set. */
    void (*closed)(struct deadlines *deadlines);
    struct ring due;                   /* Expired deadlines whose callbacks have not run yet. */
    struct ring slots[DEADLINE_SLOTS]; /* First wheel: the ticks from tick_next onward. */
    struct ring revolutions[DEADLINE_SLOTS]; /* Second wheel: later revolutions. */
};

struct deadline {
    struct ring link;
    struct deadlines *armed; /* NULL if not armed. */
    uint64_t due_ms;
    void (*on_due)(struct deadline *deadline);
};

/* Initializes the wheel. @tick_ms must be positive. */
void deadlines_init(struct deadlines *deadlines, uv_loop_t *loop, uint32_t tick_ms);

/* Closes the wheel, which must have no armed deadlines. Calls @closed from the event loop, after
 * which the wheel may be freed. */
void deadlines_close(struct deadlines *deadlines, void (*closed)(struct deadlines *deadlines));

/* Initializes an unarmed deadline. @on_due runs from the event loop after the deadline is disarmed,
 * and may rearm or free the deadline. */
void deadline_init(struct deadline *deadline, void (*on_due)(struct deadline *deadline));

/* Arms @deadline to fire @after_ms after uv_now(), replacing any earlier time. */
void deadline_arm(struct deadlines *deadlines, struct deadline *deadline, uint32_t after_ms);
void deadline_cancel(struct deadline *deadline);

static inline bool deadline_is_armed(const struct deadline *deadline)
{
    return deadline->armed != NULL;
}

#endif
