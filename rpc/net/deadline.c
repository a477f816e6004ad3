#include "rpc/net/deadline.h"

#include "raft_fsm/base/assert.h"

static struct ring *slot_of(struct deadlines *deadlines, uint64_t tick)
{
    return &deadlines->slots[tick % DEADLINE_SLOTS];
}

/* Returns the slot of the second wheel that covers @tick. */
static struct ring *revolution_of(struct deadlines *deadlines, uint64_t tick)
{
    return &deadlines->revolutions[tick / DEADLINE_SLOTS % DEADLINE_SLOTS];
}

static uint64_t tick_of(const struct deadlines *deadlines, const struct deadline *deadline)
{
    return (deadline->due_ms + deadlines->tick_ms - 1) / deadlines->tick_ms;
}

/* Moves deadlines from the second wheel to the first, when the first wheel starts a new revolution
 * at @tick. */
static void revolution_begin(struct deadlines *deadlines, uint64_t tick)
{
    struct ring *revolution = revolution_of(deadlines, tick);
    struct ring *link = revolution->next;
    while (link != revolution) {
        struct deadline *deadline = RING_OWNER(link, struct deadline, link);
        uint64_t due = tick_of(deadlines, deadline);
        link = link->next;
        if (due >= tick + DEADLINE_SLOTS) continue; /* Due on a later pass of the second wheel. */
        ring_remove(&deadline->link);
        ring_add(slot_of(deadlines, due), &deadline->link);
    }
}

/* Sets the timer for the next non-empty slot, so that one distant deadline does not wake the
 * process on every tick. */
static void timer_set(struct deadlines *deadlines, uv_timer_cb on_timer)
{
    uint64_t now_ms = uv_now(deadlines->timer.loop);
    uint64_t tick = deadlines->tick_next;
    for (uint32_t i = 0; i < DEADLINE_SLOTS; i++, tick++) {
        if (!ring_is_empty(slot_of(deadlines, tick))) break;
        if (tick % DEADLINE_SLOTS == 0 && !ring_is_empty(revolution_of(deadlines, tick))) break;
    }
    uint64_t wake_ms = tick * deadlines->tick_ms;
    deadlines->tick_wake = tick;
    int code =
        uv_timer_start(&deadlines->timer, on_timer, wake_ms > now_ms ? wake_ms - now_ms : 0, 0);
    KTH_ASSERT(code == 0);
}

/* Moves the expired deadlines of all elapsed ticks to the due list. Visits each slot at most once,
 * however long the event loop was busy. */
static void collect(struct deadlines *deadlines)
{
    uint64_t now_ms = uv_now(deadlines->timer.loop);
    uint64_t tick_end = now_ms / deadlines->tick_ms + 1;
    if (tick_end < deadlines->tick_next) tick_end = deadlines->tick_next;
    uint64_t count = tick_end - deadlines->tick_next;
    uint64_t revolution = (tick_end - 1) / DEADLINE_SLOTS;
    for (uint32_t i = 0; i < DEADLINE_SLOTS && revolution * DEADLINE_SLOTS >= deadlines->tick_next;
         i++) {
        revolution_begin(deadlines, revolution-- * DEADLINE_SLOTS);
    }
    if (count > DEADLINE_SLOTS) count = DEADLINE_SLOTS;
    for (uint64_t tick = tick_end - count; tick < tick_end; tick++) {
        struct ring *slot = slot_of(deadlines, tick);
        struct ring *link = slot->next;
        while (link != slot) {
            struct deadline *deadline = RING_OWNER(link, struct deadline, link);
            link = link->next;
            if (deadline->due_ms > now_ms) continue; /* Due in the revolution that just began. */
            ring_remove(&deadline->link);
            ring_add(&deadlines->due, &deadline->link);
        }
    }
    deadlines->tick_next = tick_end;
}

static void on_tick(uv_timer_t *timer)
{
    struct deadlines *deadlines = timer->data;
    collect(deadlines);
    while (!ring_is_empty(&deadlines->due)) {
        struct deadline *deadline = RING_OWNER(deadlines->due.next, struct deadline, link);
        deadline_cancel(deadline);
        deadline->on_due(deadline);
    }
    if (deadlines->armed_count > 0 && !uv_is_closing((uv_handle_t *)timer)) {
        timer_set(deadlines, on_tick);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct deadlines *deadlines = handle->data;
    deadlines->closed(deadlines);
}

void deadlines_init(struct deadlines *deadlines, uv_loop_t *loop, uint32_t tick_ms)
{
    KTH_ASSERT(tick_ms > 0);
    *deadlines = (struct deadlines){.tick_ms = tick_ms};
    int code = uv_timer_init(loop, &deadlines->timer);
    KTH_ASSERT(code == 0);
    deadlines->timer.data = deadlines;
    ring_init(&deadlines->due);
    for (uint32_t i = 0; i < DEADLINE_SLOTS; i++) {
        ring_init(&deadlines->slots[i]);
        ring_init(&deadlines->revolutions[i]);
    }
}

void deadlines_close(struct deadlines *deadlines, void (*closed)(struct deadlines *deadlines))
{
    KTH_ASSERT(deadlines->armed_count == 0);
    KTH_ASSERT(closed != NULL);
    deadlines->closed = closed;
    uv_close((uv_handle_t *)&deadlines->timer, on_closed);
}

void deadline_init(struct deadline *deadline, void (*on_due)(struct deadline *deadline))
{
    KTH_ASSERT(on_due != NULL);
    *deadline = (struct deadline){.on_due = on_due};
    ring_init(&deadline->link);
}

void deadline_arm(struct deadlines *deadlines, struct deadline *deadline, uint32_t after_ms)
{
    uint64_t now_ms = uv_now(deadlines->timer.loop);
    deadline_cancel(deadline);
    if (deadlines->armed_count == 0) deadlines->tick_next = now_ms / deadlines->tick_ms + 1;

    deadline->due_ms = now_ms + after_ms;
    uint64_t tick = tick_of(deadlines, deadline);
    if (tick < deadlines->tick_next) tick = deadlines->tick_next;
    bool near = tick - deadlines->tick_next < DEADLINE_SLOTS;
    ring_add(near ? slot_of(deadlines, tick) : revolution_of(deadlines, tick), &deadline->link);
    deadline->armed = deadlines;
    deadlines->armed_count++;

    /* The timer is never moved to a later time. One spurious wakeup is cheaper than restarting the
     * timer on every read. */
    bool waking = uv_is_active((uv_handle_t *)&deadlines->timer) != 0;
    if (!waking || tick < deadlines->tick_wake) timer_set(deadlines, on_tick);
}

void deadline_cancel(struct deadline *deadline)
{
    struct deadlines *deadlines = deadline->armed;
    if (deadlines == NULL) return;
    KTH_ASSERT(deadlines->armed_count > 0);
    ring_remove(&deadline->link);
    deadline->armed = NULL;
    deadlines->armed_count--;
    if (deadlines->armed_count == 0) (void)uv_timer_stop(&deadlines->timer);
}
