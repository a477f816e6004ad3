#include "rpc/client/containers/ordered_set.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"

/* A 4-ary heap has half as many levels as a binary heap, so each operation moves half as many
 * entries. */
#define CHILDREN     4u
#define CAPACITY_MIN 16u

void ordered_set_init(struct ordered_set *set)
{
    *set = (struct ordered_set){0};
    ring_init(&set->ring);
}

void ordered_set_release(struct ordered_set *set)
{
    KTH_ASSERT(set->count == 0);
    free(set->heap);
    ordered_set_init(set);
}

bool ordered_set_reserve(struct ordered_set *set, size_t count)
{
    size_t capacity = set->heap_capacity == 0 ? CAPACITY_MIN : set->heap_capacity;
    if (count <= set->heap_capacity) return true;
    while (capacity < count) {
        capacity *= 2;
    }
    struct ordered_set_entry *heap = realloc(set->heap, capacity * sizeof *heap);
    if (heap == NULL) return false;
    set->heap = heap;
    set->heap_capacity = capacity;
    return true;
}

/* ---- The heap ---- */

static bool is_before(const struct ordered_set_entry *a, const struct ordered_set_entry *b)
{
    return a->key != b->key ? a->key < b->key : a->number < b->number;
}

static void put(struct ordered_set *set, size_t at, struct ordered_set_entry entry)
{
    set->heap[at] = entry;
    entry.node->heap_position = at + 1;
}

/* Sifts @entry up from the free index @at. */
static void sift_up(struct ordered_set *set, size_t at, struct ordered_set_entry entry)
{
    while (at > 0) {
        size_t parent = (at - 1) / CHILDREN;
        if (!is_before(&entry, &set->heap[parent])) break;
        put(set, at, set->heap[parent]);
        at = parent;
    }
    put(set, at, entry);
}

/* Sifts @entry down from the free index @at. */
static void sift_down(struct ordered_set *set, size_t at, struct ordered_set_entry entry)
{
    for (;;) {
        size_t first = at * CHILDREN + 1;
        size_t end = first + CHILDREN < set->heap_count ? first + CHILDREN : set->heap_count;
        if (first >= end) break;
        size_t least = first;
        for (size_t i = first + 1; i < end; i++) {
            if (is_before(&set->heap[i], &set->heap[least])) least = i;
        }
        if (!is_before(&set->heap[least], &entry)) break;
        put(set, at, set->heap[least]);
        at = least;
    }
    put(set, at, entry);
}

static void heap_remove(struct ordered_set *set, size_t at)
{
    KTH_ASSERT(at < set->heap_count);
    struct ordered_set_entry last = set->heap[--set->heap_count];
    if (at == set->heap_count) return;
    if (at > 0 && is_before(&last, &set->heap[(at - 1) / CHILDREN])) {
        sift_up(set, at, last);
    } else {
        sift_down(set, at, last);
    }
}

/* ---- The list and the heap together ---- */

static struct ordered_set_entry entry_of(struct ring *link)
{
    struct ordered_set_node *node = RING_OWNER(link, struct ordered_set_node, in_ring);
    return (struct ordered_set_entry){node->key, node->number, node};
}

void ordered_set_add(struct ordered_set *set, struct ordered_set_node *node, uint64_t key,
                     uint64_t number)
{
    const struct ordered_set_entry entry = {key, number, node};
    KTH_ASSERT(set->count < set->heap_capacity);
    *node = (struct ordered_set_node){.key = key, .number = number};
    ring_init(&node->in_ring);
    set->count++;
    if (!ring_is_empty(&set->ring)) {
        const struct ordered_set_entry last = entry_of(set->ring.previous);
        if (is_before(&entry, &last)) {
            sift_up(set, set->heap_count++, entry);
            return;
        }
    }
    ring_add(&set->ring, &node->in_ring);
}

void ordered_set_remove(struct ordered_set *set, struct ordered_set_node *node)
{
    KTH_ASSERT(set->count > 0);
    KTH_ASSERT(node->heap_position > 0 || !ring_is_empty(&node->in_ring));
    set->count--;
    if (node->heap_position > 0) {
        heap_remove(set, node->heap_position - 1);
        node->heap_position = 0;
    } else {
        ring_remove(&node->in_ring);
    }
}

struct ordered_set_node *ordered_set_first(const struct ordered_set *set)
{
    if (ring_is_empty(&set->ring)) return set->heap_count == 0 ? NULL : set->heap[0].node;
    const struct ordered_set_entry first = entry_of(set->ring.next);
    bool in_heap = set->heap_count > 0 && is_before(&set->heap[0], &first);
    return in_heap ? set->heap[0].node : first.node;
}

uint64_t ordered_set_first_key(const struct ordered_set *set)
{
    const struct ordered_set_node *first = ordered_set_first(set);
    return first == NULL ? UINT64_MAX : first->key;
}

uint64_t ordered_set_last_key(const struct ordered_set *set, uint64_t enough)
{
    uint64_t last = ring_is_empty(&set->ring) ? 0 : entry_of(set->ring.previous).key;
    for (size_t i = set->heap_count; i > 0 && last < enough; i--) {
        if (set->heap[i - 1].key > last) last = set->heap[i - 1].key;
    }
    return last;
}
