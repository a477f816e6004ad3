#include "rpc/client/ordered_set.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"

/* A 4-ary heap has half the levels of a binary heap, and so half the node updates. */
#define CHILDREN     4u
#define CAPACITY_MIN 16u

void ordered_set_init(struct ordered_set *order)
{
    *order = (struct ordered_set){0};
    ring_init(&order->ring);
}

void ordered_set_release(struct ordered_set *order)
{
    KTH_ASSERT(order->count == 0);
    free(order->heap);
    ordered_set_init(order);
}

bool ordered_set_reserve(struct ordered_set *order, size_t count)
{
    size_t capacity = order->heap_capacity == 0 ? CAPACITY_MIN : order->heap_capacity;
    if (count <= order->heap_capacity) return true;
    while (capacity < count) {
        capacity *= 2;
    }
    struct ordered_set_entry *heap = realloc(order->heap, capacity * sizeof *heap);
    if (heap == NULL) return false;
    order->heap = heap;
    order->heap_capacity = capacity;
    return true;
}

/* ---- The heap ---- */

static bool is_before(const struct ordered_set_entry *a, const struct ordered_set_entry *b)
{
    return a->key != b->key ? a->key < b->key : a->number < b->number;
}

static void put(struct ordered_set *order, size_t at, struct ordered_set_entry entry)
{
    order->heap[at] = entry;
    entry.node->place = at + 1;
}

/* Sifts @entry up from the free index @at. */
static void rise(struct ordered_set *order, size_t at, struct ordered_set_entry entry)
{
    while (at > 0) {
        size_t parent = (at - 1) / CHILDREN;
        if (!is_before(&entry, &order->heap[parent])) break;
        put(order, at, order->heap[parent]);
        at = parent;
    }
    put(order, at, entry);
}

/* Sifts @entry down from the free index @at. */
static void sink(struct ordered_set *order, size_t at, struct ordered_set_entry entry)
{
    for (;;) {
        size_t first = at * CHILDREN + 1;
        size_t end = first + CHILDREN < order->heap_count ? first + CHILDREN : order->heap_count;
        if (first >= end) break;
        size_t least = first;
        for (size_t i = first + 1; i < end; i++) {
            if (is_before(&order->heap[i], &order->heap[least])) least = i;
        }
        if (!is_before(&order->heap[least], &entry)) break;
        put(order, at, order->heap[least]);
        at = least;
    }
    put(order, at, entry);
}

static void heap_remove(struct ordered_set *order, size_t at)
{
    KTH_ASSERT(at < order->heap_count);
    struct ordered_set_entry last = order->heap[--order->heap_count];
    if (at == order->heap_count) return;
    if (at > 0 && is_before(&last, &order->heap[(at - 1) / CHILDREN])) {
        rise(order, at, last);
    } else {
        sink(order, at, last);
    }
}

/* ---- The list and the heap together ---- */

static struct ordered_set_entry entry_of(struct ring *link)
{
    struct ordered_set_node *node = RING_OWNER(link, struct ordered_set_node, in_ring);
    return (struct ordered_set_entry){node->key, node->number, node};
}

void ordered_set_add(struct ordered_set *order, struct ordered_set_node *node, uint64_t key,
                     uint64_t number)
{
    const struct ordered_set_entry entry = {key, number, node};
    KTH_ASSERT(order->count < order->heap_capacity);
    *node = (struct ordered_set_node){.key = key, .number = number};
    ring_init(&node->in_ring);
    order->count++;
    if (!ring_is_empty(&order->ring)) {
        const struct ordered_set_entry last = entry_of(order->ring.previous);
        if (is_before(&entry, &last)) {
            rise(order, order->heap_count++, entry);
            return;
        }
    }
    ring_add(&order->ring, &node->in_ring);
}

void ordered_set_remove(struct ordered_set *order, struct ordered_set_node *node)
{
    KTH_ASSERT(order->count > 0);
    KTH_ASSERT(node->place > 0 || !ring_is_empty(&node->in_ring));
    order->count--;
    if (node->place > 0) {
        heap_remove(order, node->place - 1);
        node->place = 0;
    } else {
        ring_remove(&node->in_ring);
    }
}

struct ordered_set_node *ordered_set_first(const struct ordered_set *order)
{
    if (ring_is_empty(&order->ring)) return order->heap_count == 0 ? NULL : order->heap[0].node;
    const struct ordered_set_entry first = entry_of(order->ring.next);
    bool in_heap = order->heap_count > 0 && is_before(&order->heap[0], &first);
    return in_heap ? order->heap[0].node : first.node;
}

uint64_t ordered_set_first_key(const struct ordered_set *order)
{
    const struct ordered_set_node *first = ordered_set_first(order);
    return first == NULL ? UINT64_MAX : first->key;
}

uint64_t ordered_set_last_key(const struct ordered_set *order, uint64_t enough)
{
    uint64_t last = ring_is_empty(&order->ring) ? 0 : entry_of(order->ring.previous).key;
    for (size_t i = order->heap_count; i > 0 && last < enough; i--) {
        if (order->heap[i - 1].key > last) last = order->heap[i - 1].key;
    }
    return last;
}
