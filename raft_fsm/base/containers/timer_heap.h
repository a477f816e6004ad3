/* timer_heap.h - An indexed min-heap of timers, ordered by due time and then by a unique sequence
 * number.
 *
 * Each timer belongs to the record in one table slot, and each slot is in the heap at most once. A
 * parallel array stores the heap position of each slot, so a timer can be rescheduled or removed.
 * Several heaps may share that array if no slot is in two of those heaps at once. The heap is
 * derived from the records and rebuilt after a restore. Not thread-safe. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_TIMER_HEAP_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_TIMER_HEAP_H

#include <stdint.h>

#include "raft_fsm/base/containers/chunks.h"

struct timer {
    uint64_t due;
    uint64_t seq; /* Breaks ties. Unique within the heap. */
    uint32_t slot;
};

struct timer_heap {
    struct chunks timers;
    uint32_t count;
    uint32_t first_capacity; /* The first chunk starts small, because each queue has a heap. */
    /* The array that maps each slot to its heap position. Each item has a uint32_t at byte
     * `offset`, which holds the position plus 1, or 0 if the slot is not in a heap. */
    const struct chunks *side;
    uint32_t offset;
};

void timer_heap_init(struct timer_heap *heap, const struct chunks *side, uint32_t offset);
void timer_heap_release(struct timer_heap *heap);

/* Adds @timer. Its slot must not be in any heap that shares the parallel array. */
void timer_heap_add(struct timer_heap *heap, const struct timer *timer);

/* Removes or reschedules the timer of @slot, which must be in this heap. */
void timer_heap_remove(struct timer_heap *heap, uint32_t slot);
void timer_heap_move(struct timer_heap *heap, uint32_t slot, uint64_t due);

/* Adds or reschedules the timer of @slot, or removes the timer if @due is UINT64_MAX. Timers with
 * the same due time are ordered by slot number. */
void timer_heap_set(struct timer_heap *heap, uint32_t slot, uint64_t due);

/* Returns the earliest timer, or NULL if the heap is empty. The pointer is valid until the heap
 * next changes. */
const struct timer *timer_heap_first(const struct timer_heap *heap);

/* Returns the timer that is due first. Either may be NULL. */
const struct timer *timer_earlier(const struct timer *a, const struct timer *b);

/* Returns the due time of the earliest timer, or UINT64_MAX if the heap is empty. */
uint64_t timer_heap_due(const struct timer_heap *heap);

/* Writes up to @count_max slots whose timers are due at or before @due to @slots_out, in no
 * particular order. Returns the number written. The cost is proportional to that number. */
uint32_t timer_heap_collect(const struct timer_heap *heap, uint64_t due, uint32_t *slots_out,
                            uint32_t count_max);

/* Sets *@slot_out to the slot of the earliest timer that @accepts, or to SLOT_NONE. Returns false if
 * the search would have to test more than @tests_max slots. */
bool timer_heap_search(const struct timer_heap *heap,
                       bool (*accepts)(const void *context, uint32_t slot), const void *context,
                       uint32_t tests_max, uint32_t *slot_out);

/* Returns true if the heap holds @timer at the position recorded for its slot, and @timer is not
 * due before its parent in the heap. Used by consistency checks. */
bool timer_heap_contains(const struct timer_heap *heap, const struct timer *timer);

#endif
