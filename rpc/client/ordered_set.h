/* ordered_set.h - things in an order, of which any may be taken out: by a key, and among equals by a number.
 *
 * What is added in its order, as most things are, stands in a ring, and costs one step. The others
 * stand in a heap: as many steps as the logarithm of their count. The heap's memory is taken before
 * it is needed, so that nothing else can fail. A node lies in its thing (RING_OWNER). One owner. */
#ifndef KTH_RPC_CLIENT_ORDERED_SET_H
#define KTH_RPC_CLIENT_ORDERED_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "rpc/net/ring.h"

struct ordered_set_node {
    uint64_t key;
    uint64_t number;
    struct ring in_ring;
    size_t place; /* in the heap, from 1; 0: not there */
};

/* Has a copy of what the order needs: to look at the things themselves would wait for their memory. */
struct ordered_set_entry {
    uint64_t key;
    uint64_t number;
    struct ordered_set_node *node;
};

struct ordered_set {
    struct ring ring;
    struct ordered_set_entry *heap; /* none is before its parent */
    size_t heap_count;
    size_t heap_capacity;
    size_t count; /* of both */
};

void ordered_set_init(struct ordered_set *order);
void ordered_set_release(struct ordered_set *order); /* requires: it is empty */

/* Room for @count things in all. False: no memory. */
bool ordered_set_reserve(struct ordered_set *order, size_t count);

/* Requires: there is room. */
void ordered_set_add(struct ordered_set *order, struct ordered_set_node *node, uint64_t key,
                     uint64_t number);

/* Requires: @node is in this order. */
void ordered_set_remove(struct ordered_set *order, struct ordered_set_node *node);

/* The first; NULL: none. Its key; UINT64_MAX: none. */
struct ordered_set_node *ordered_set_first(const struct ordered_set *order);
uint64_t ordered_set_first_key(const struct ordered_set *order);

/* The highest key, or any that is @enough; 0: there is none. Looks at the whole heap if none is, and at
 * one or two things if those with high keys were added last. */
uint64_t ordered_set_last_key(const struct ordered_set *order, uint64_t enough);

#endif
