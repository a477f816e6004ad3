/* due_heap.h - An intrusive binary min-heap of deadlines, with ties broken by order of arrival.
 *
 * Each item stores its position, so it can be removed at any time. Times are monotonic
 * milliseconds. Use only on the event-loop thread. The process aborts if allocation fails. */
#ifndef KTH_NODE_REPLICA_BLOCKING_DUE_HEAP_H
#define KTH_NODE_REPLICA_BLOCKING_DUE_HEAP_H

#include <stddef.h>
#include <stdint.h>

struct due {
    uint64_t due_ms;
    uint64_t number; /* Order of arrival, unique within the heap. */
    void *owner;     /* The object that contains this item. */
    size_t place;    /* Position in the heap, starting at 1, or 0 if not in a heap. */
};

struct due_heap { /* A zeroed struct is an empty heap. */
    struct due **at;
    size_t count;
    size_t capacity;
};

/* Frees the heap, which must be empty. */
void due_heap_release(struct due_heap *heap);

/* Adds @due, which must not be in a heap. Its address must not change until it is removed. */
void due_heap_add(struct due_heap *heap, struct due *due);

/* Removes @due. Does nothing if it is not in a heap. */
void due_heap_remove(struct due_heap *heap, struct due *due);

/* Returns the earliest item without removing it, or NULL if no item is due at @now_ms. */
struct due *due_heap_first(const struct due_heap *heap, uint64_t now_ms);
/* Returns the earliest deadline, or UINT64_MAX if the heap is empty. */
uint64_t due_heap_ms(const struct due_heap *heap);

/* Returns the item that is cheapest to remove, or NULL if the heap is empty. */
struct due *due_heap_last(const struct due_heap *heap);

#endif
