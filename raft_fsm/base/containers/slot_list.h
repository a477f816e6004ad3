/* slot_list.h - Doubly linked lists of slots, with the links stored in a parallel array.
 *
 * A slot is the index of a record in its table. Slots can be added only at the end of a list, so
 * each list is ordered by insertion time. Not thread-safe. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_SLOT_LIST_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_SLOT_LIST_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/containers/chunks.h"

#define SLOT_NONE UINT32_MAX

struct slot_link {
    uint32_t prev;
    uint32_t next;
};

struct slot_list {
    uint32_t first;
    uint32_t last;
};

/* Describes where a list stores its links. @side is an array with one item per slot, and the struct
 * slot_link is at byte @offset of each item. */
struct slot_links {
    const struct chunks *side;
    uint32_t offset;
};

static inline struct slot_link *slot_link_at(struct slot_links links, uint32_t slot)
{
    return (void *)((uint8_t *)chunks_at(links.side, slot) + links.offset);
}

static inline void slot_list_init(struct slot_list *list)
{
    *list = (struct slot_list){.first = SLOT_NONE, .last = SLOT_NONE};
}

static inline bool slot_list_empty(const struct slot_list *list)
{
    return list->first == SLOT_NONE;
}

static inline uint32_t slot_list_next(struct slot_links links, uint32_t slot)
{
    return slot_link_at(links, slot)->next;
}

static inline void slot_list_append(struct slot_list *list, struct slot_links links, uint32_t slot)
{
    *slot_link_at(links, slot) = (struct slot_link){.prev = list->last, .next = SLOT_NONE};
    if (list->last == SLOT_NONE) {
        list->first = slot;
    } else {
        slot_link_at(links, list->last)->next = slot;
    }
    list->last = slot;
}

static inline void slot_list_remove(struct slot_list *list, struct slot_links links, uint32_t slot)
{
    struct slot_link link = *slot_link_at(links, slot);
    if (link.prev == SLOT_NONE) {
        KTH_ASSERT(list->first == slot);
        list->first = link.next;
    } else {
        slot_link_at(links, link.prev)->next = link.next;
    }
    if (link.next == SLOT_NONE) {
        KTH_ASSERT(list->last == slot);
        list->last = link.prev;
    } else {
        slot_link_at(links, link.next)->prev = link.prev;
    }
}

#endif
