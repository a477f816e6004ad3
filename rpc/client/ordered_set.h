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

struct order_node {
    uint64_t key;
    uint64_t number;
    struct ring in_ring;
    size_t place; /* in the heap, from 1; 0: not there */
};

/* Has a copy of what the order needs: to look at the things themselves would wait for their memory. */
struct order_entry {
    uint64_t key;
    uint64_t number;
    struct order_node *node;
};

struct order {
    struct ring ring;
    struct order_entry *heap; /* none is before its parent */
    size_t heap_count;
    size_t heap_capacity;
    size_t count; /* of both */
};

void order_init(struct order *order);
void order_release(struct order *order); /* requires: it is empty */

/* Room for @count things in all. False: no memory. */
bool order_reserve(struct order *order, size_t count);

/* Requires: there is room. */
void order_add(struct order *order, struct order_node *node, uint64_t key, uint64_t number);

/* Requires: @node is in this order. */
void order_remove(struct order *order, struct order_node *node);

/* The first; NULL: none. Its key; UINT64_MAX: none. */
struct order_node *order_first(const struct order *order);
uint64_t order_first_key(const struct order *order);

/* The highest key, or any that is @enough; 0: there is none. Looks at the whole heap if none is, and at
 * one or two things if those with high keys were added last. */
uint64_t order_last_key(const struct order *order, uint64_t enough);

#endif
