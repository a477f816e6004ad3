/* timer_heap.h - what is due when: slots by (due, seq), which is a total order.
 *
 * Each slot is in the heap at most once; where it lies is kept in a parallel array, so that a timer
 * can be moved or removed. Several heaps may share that array if a slot is in one of them at most.
 * Derived from the records: rebuilt after a restore. One thread. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_TIMER_HEAP_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_TIMER_HEAP_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/containers/chunks.h"

struct timer {
    uint64_t due;
    uint64_t seq; /* breaks ties; unique in the heap */
    uint32_t slot;
};

struct timer_heap {
    struct chunks timers;
    uint32_t count;
    const struct chunks *side; /* item of a slot: a uint32_t at @offset, its place + 1; 0: none */
    uint32_t offset;
};

void timer_heap_init(struct timer_heap *heap, const struct chunks *side, uint32_t offset);
void timer_heap_release(struct timer_heap *heap);

/* Requires: timer->slot is in no heap that shares the array. */
void timer_heap_add(struct timer_heap *heap, const struct timer *timer);

/* Requires: @slot is in this heap. */
void timer_heap_remove(struct timer_heap *heap, uint32_t slot);
void timer_heap_move(struct timer_heap *heap, uint32_t slot, uint64_t due);

/* Adds, moves or removes @slot, which is also the timer's seq; UINT64_MAX: it is due never. */
void timer_heap_set(struct timer_heap *heap, uint32_t slot, uint64_t due);

/* The earliest timer, valid until the next change; NULL: none. */
const struct timer *timer_heap_first(const struct timer_heap *heap);

/* When the earliest is due; UINT64_MAX: never. */
uint64_t timer_heap_due(const struct timer_heap *heap);

/* The slots of timers that are due at or before @due, at most @count_max of them: the first ones in no
 * particular order. Costs as many steps as it gives slots. */
uint32_t timer_heap_collect(const struct timer_heap *heap, uint64_t due, uint32_t *slots_out,
                            uint32_t count_max);

/* True if the heap holds @timer at the place that the array says, and its parent is not later. */
bool timer_heap_contains(const struct timer_heap *heap, const struct timer *timer);

#endif
