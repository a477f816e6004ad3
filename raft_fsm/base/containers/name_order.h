/* name_order.h - slots in the order of their names, for pages of queues, schedules and users.
 *
 * Blocks of at most NAME_BLOCK numbers, so that an insertion among a million names moves some KiB
 * and no more. Derived; one thread. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_NAME_ORDER_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_NAME_ORDER_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"

#define NAME_BLOCK 512u

struct name_block {
    uint32_t count; /* never 0 */
    uint32_t slot[NAME_BLOCK];
};

struct name_order {
    struct name_block **block;
    uint32_t block_count;
    uint32_t block_capacity;
};

/* A place in the order. */
struct name_place {
    uint32_t block;
    uint32_t at;
};

/* Tells the name of a slot; @context is the caller's. */
typedef struct slice (*name_order_name)(const void *context, uint32_t slot);

void name_order_release(struct name_order *order);

/* Requires: no slot with that name is there. */
void name_order_insert(struct name_order *order, uint32_t slot, name_order_name name,
                       const void *context);

/* Requires: it is there, and still has its name. */
void name_order_remove(struct name_order *order, uint32_t slot, name_order_name name,
                       const void *context);

/* The slot that is called @text; SLOT_NONE: there is none. */
uint32_t name_order_find(const struct name_order *order, struct slice text, name_order_name name,
                         const void *context);

/* The place of the first name after @after. */
struct name_place name_order_after(const struct name_order *order, struct slice after,
                                   name_order_name name, const void *context);

/* The slot at @place, which then moves on; SLOT_NONE: the end. */
uint32_t name_order_next(const struct name_order *order, struct name_place *place);

#endif
