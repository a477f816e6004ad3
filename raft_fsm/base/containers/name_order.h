/* name_order.h - An index of slots sorted by name, for paging through queues, schedules and users.
 *
 * Slots are stored in blocks of at most NAME_BLOCK, so an insert moves only a few KiB even with a
 * million names. The index is derived from the records. Not thread-safe. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_NAME_ORDER_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_NAME_ORDER_H

#include <stdint.h>

#include "raft_fsm/base/bytes.h"

#define NAME_BLOCK 512u

struct name_block {
    uint32_t count; /* Never 0. */
    uint32_t slot[NAME_BLOCK];
};

struct name_order {
    struct name_block **block;
    uint32_t block_count;
    uint32_t block_capacity;
};

/* A position in the index, used as an iterator. */
struct name_place {
    uint32_t block;
    uint32_t at;
};

/* Callback that returns the name of @slot. @context is passed through from the caller. */
typedef struct slice (*name_order_name)(const void *context, uint32_t slot);

void name_order_release(struct name_order *order);

/* Inserts @slot. The index must not already contain a slot with the same name. */
void name_order_insert(struct name_order *order, uint32_t slot, name_order_name name,
                       const void *context);

/* Removes @slot, which must be in the index. The @name callback must still return the slot's
 * name. */
void name_order_remove(struct name_order *order, uint32_t slot, name_order_name name,
                       const void *context);

/* Returns the slot named @text, or SLOT_NONE if there is none. */
uint32_t name_order_find(const struct name_order *order, struct slice text, name_order_name name,
                         const void *context);

/* Returns the position of the first name that sorts after @after. */
struct name_place name_order_after(const struct name_order *order, struct slice after,
                                   name_order_name name, const void *context);

/* Returns the slot at @place and advances @place. Returns SLOT_NONE at the end. */
uint32_t name_order_next(const struct name_order *order, struct name_place *place);

#endif
