/* due_heap.h - what is due when, for thousands that wait: the earliest first, then by arrival.
 *
 * A binary heap of entries that lie in what waits; each knows its place, so that it can be taken out at any
 * time. Times are monotonic milliseconds. Loop thread only. Memory running out ends the process. */
#ifndef KTH_NODE_REPLICA_BLOCKING_DUE_HEAP_H
#define KTH_NODE_REPLICA_BLOCKING_DUE_HEAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct due {
    uint64_t due_ms;
    uint64_t number; /* order of arrival; unique in the heap */
    void *owner;     /* what waits */
    size_t place;    /* in the heap, from 1; 0: it is in none */
};

struct due_heap { /* empty if zeroed */
    struct due **at;
    size_t count;
    size_t capacity;
};

/* Requires: it is empty. */
void due_heap_release(struct due_heap *heap);

/* Requires: @due is in no heap, and stays where it is. */
void due_heap_add(struct due_heap *heap, struct due *due);

/* Nothing happens to one that is in no heap. */
void due_heap_remove(struct due_heap *heap, struct due *due);

/* The earliest one if its time is over, else NULL; it stays. */
struct due *due_heap_first(const struct due_heap *heap, uint64_t now_ms);
uint64_t due_heap_ms(const struct due_heap *heap); /* of the earliest; UINT64_MAX: there is none */

/* One that costs least to remove; NULL: there is none. */
struct due *due_heap_last(const struct due_heap *heap);

#endif
