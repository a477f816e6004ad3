/* ring.h - An intrusive, circular, doubly linked list.
 *
 * All operations take O(1) time and allocate nothing. The head and the members use the same link
 * type. A link that is not in a list points to itself, so removing it twice is harmless. Not
 * thread-safe. */
#ifndef KTH_RPC_NET_RING_H
#define KTH_RPC_NET_RING_H

#include <stddef.h>

struct ring {
    struct ring *next;
    struct ring *previous;
};

/* Returns the @type that contains @link as its field @member, like container_of(). */
#define RING_OWNER(link, type, member) \
    ((type *)(void *)((char *)(link)-offsetof(type, member))) /* NOLINT */

static inline void ring_init(struct ring *ring)
{
    ring->next = ring;
    ring->previous = ring;
}

static inline bool ring_is_empty(const struct ring *ring)
{
    return ring->next == ring;
}

/* Appends @link, which must not be in a list, to the list @head. */
static inline void ring_add(struct ring *head, struct ring *link)
{
    link->next = head;
    link->previous = head->previous;
    head->previous->next = link;
    head->previous = link;
}

static inline void ring_remove(struct ring *link)
{
    link->previous->next = link->next;
    link->next->previous = link->previous;
    ring_init(link);
}

/* Appends all members of @from to @to and leaves @from empty. */
static inline void ring_move(struct ring *to, struct ring *from)
{
    if (ring_is_empty(from)) return;
    from->next->previous = to->previous;
    to->previous->next = from->next;
    from->previous->next = to;
    to->previous = from->previous;
    ring_init(from);
}

#endif
