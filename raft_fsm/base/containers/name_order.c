#include "raft_fsm/base/containers/name_order.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/memory.h"

void name_order_release(struct name_order *order)
{
    for (uint32_t i = 0; i < order->block_count; i++) {
        free(order->block[i]);
    }
    free(order->block);
    *order = (struct name_order){.block = NULL};
}

/* Returns the number of names in @block that are less than or equal to @text. If @block is NULL,
 * searches the first name of each block instead. */
static uint32_t count_before(const struct name_order *order, const struct name_block *block,
                             struct slice text, name_order_name name, const void *context)
{
    uint32_t low = 0;
    uint32_t high = block == NULL ? order->block_count : block->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        uint32_t slot = block == NULL ? order->block[middle]->slot[0] : block->slot[middle];
        if (slice_compare(name(context, slot), text) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct name_block *block_insert(struct name_order *order, uint32_t at)
{
    if (order->block_count == order->block_capacity) {
        uint32_t capacity = order->block_capacity == 0 ? 8 : order->block_capacity * 2;
        order->block = memory_resize(order->block, capacity * sizeof(order->block[0]));
        order->block_capacity = capacity;
    }
    memmove(&order->block[at + 1], &order->block[at],
            (order->block_count - at) * sizeof(order->block[0]));
    order->block[at] = memory_alloc(sizeof(struct name_block));
    order->block[at]->count = 0;
    order->block_count++;
    return order->block[at];
}

void name_order_insert(struct name_order *order, uint32_t slot, name_order_name name,
                       const void *context)
{
    struct slice text = name(context, slot);
    uint32_t at = count_before(order, NULL, text, name, context);
    if (at > 0) at--;
    if (order->block_count == 0) (void)block_insert(order, 0);
    if (order->block[at]->count == NAME_BLOCK) {
        struct name_block *upper = block_insert(order, at + 1);
        struct name_block *lower = order->block[at];
        lower->count = NAME_BLOCK / 2;
        upper->count = NAME_BLOCK - lower->count;
        memcpy(upper->slot, lower->slot + lower->count, upper->count * sizeof(upper->slot[0]));
        if (slice_compare(name(context, upper->slot[0]), text) <= 0) at++;
    }
    struct name_block *block = order->block[at];
    uint32_t place = count_before(order, block, text, name, context);
    memmove(&block->slot[place + 1], &block->slot[place],
            (block->count - place) * sizeof(block->slot[0]));
    block->slot[place] = slot;
    block->count++;
}

void name_order_remove(struct name_order *order, uint32_t slot, name_order_name name,
                       const void *context)
{
    struct slice text = name(context, slot);
    uint32_t at = count_before(order, NULL, text, name, context);
    KTH_ASSERT(at > 0);
    at--;
    struct name_block *block = order->block[at];
    uint32_t place = count_before(order, block, text, name, context);
    KTH_ASSERT(place > 0);
    place--;
    KTH_ASSERT(block->slot[place] == slot);
    block->count--;
    memmove(&block->slot[place], &block->slot[place + 1],
            (block->count - place) * sizeof(block->slot[0]));
    if (block->count > 0) return;
    free(block);
    order->block_count--;
    memmove(&order->block[at], &order->block[at + 1],
            (order->block_count - at) * sizeof(order->block[0]));
}

struct name_place name_order_after(const struct name_order *order, struct slice after,
                                   name_order_name name, const void *context)
{
    uint32_t at = count_before(order, NULL, after, name, context);
    if (at == 0) return (struct name_place){.block = 0};
    at--;
    return (struct name_place){
        .block = at,
        .at = count_before(order, order->block[at], after, name, context),
    };
}

uint32_t name_order_find(const struct name_order *order, struct slice text, name_order_name name,
                         const void *context)
{
    struct name_place place = name_order_after(order, text, name, context);
    if (place.at == 0) return SLOT_NONE; /* Every name sorts after @text. */
    uint32_t slot = order->block[place.block]->slot[place.at - 1];
    return slice_equal(name(context, slot), text) ? slot : SLOT_NONE;
}

uint32_t name_order_next(const struct name_order *order, struct name_place *place)
{
    while (place->block < order->block_count) {
        const struct name_block *block = order->block[place->block];
        if (place->at < block->count) return block->slot[place->at++];
        place->block++;
        place->at = 0;
    }
    return SLOT_NONE;
}
