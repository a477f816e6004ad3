/* ordered_set.h - An intrusive priority queue that supports removing any node. Nodes are ordered by
 * key, with a number as the tiebreaker.
 *
 * Nodes usually arrive in order and are appended to a linked list in O(1). Nodes that arrive out of
 * order go into a heap in O(log n). Heap memory is reserved in advance, so adding a node cannot
 * fail. Use RING_OWNER to get from a node to the struct that contains it. Not thread-safe. */
#ifndef KTH_RPC_CLIENT_CONTAINERS_ORDERED_SET_H
#define KTH_RPC_CLIENT_CONTAINERS_ORDERED_SET_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/net/ring.h"

struct ordered_set_node {
    uint64_t key;
    uint64_t number;
    struct ring in_ring;
    size_t heap_position; /* Heap index plus 1, or 0 if the node is not in the heap. */
};

/* A heap entry. It copies the sort keys so that comparisons avoid a cache miss on the node. */
struct ordered_set_entry {
    uint64_t key;
    uint64_t number;
    struct ordered_set_node *node;
};

struct ordered_set {
    struct ring ring;
    struct ordered_set_entry *heap; /* Min-heap. */
    size_t heap_count;
    size_t heap_capacity;
    size_t count; /* Nodes in the list and the heap together. */
};

void ordered_set_init(struct ordered_set *set);
void ordered_set_release(struct ordered_set *set); /* The set must be empty. */

/* Reserves capacity for @count nodes in total. Returns false if memory runs out. */
bool ordered_set_reserve(struct ordered_set *set, size_t count);

/* Adds @node. Capacity must have been reserved. */
void ordered_set_add(struct ordered_set *set, struct ordered_set_node *node, uint64_t key,
                     uint64_t number);

/* Removes @node, which must be in this set. */
void ordered_set_remove(struct ordered_set *set, struct ordered_set_node *node);

/* Return the first node and its key, or NULL and UINT64_MAX if the set is empty. */
struct ordered_set_node *ordered_set_first(const struct ordered_set *set);
uint64_t ordered_set_first_key(const struct ordered_set *set);

/* Returns the highest key, or 0 if the set is empty. If the search finds a key of at least @enough,
 * it may return that key instead. The search usually takes one or two steps, but scans the whole
 * heap if all keys are below @enough. */
uint64_t ordered_set_last_key(const struct ordered_set *set, uint64_t enough);

#endif
