/* order_sort.h - A stable radix sort of slots by a 64-bit key. Unlike qsort(), it behaves the same
 * on every platform. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_ORDER_SORT_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_ORDER_SORT_H

#include <stdint.h>

struct ordered {
    uint64_t key;
    uint32_t slot;
};

/* Sorts @items by ascending key, using @spare as scratch space for @count items. Returns the array
 * that holds the result, either @items or @spare. */
struct ordered *order_sort(struct ordered *items, struct ordered *spare, uint32_t count);

#endif
