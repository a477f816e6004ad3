#include "raft_fsm/base/containers/timer_heap.h"

#include <stddef.h>

#include "raft_fsm/base/containers/slot_list.h"

void timer_heap_init(struct timer_heap *heap, const struct chunks *side, uint32_t offset)
{
    *heap = (struct timer_heap){.side = side, .offset = offset};
    chunks_init(&heap->timers, sizeof(struct timer));
}

void timer_heap_release(struct timer_heap *heap)
{
    chunks_release(&heap->timers);
    heap->count = heap->first_capacity = 0;
}

static struct timer *timer_at(const struct timer_heap *heap, uint32_t place)
{
    return chunks_at(&heap->timers, place);
}

static uint32_t *place_of(const struct timer_heap *heap, uint32_t slot)
{
    return (void *)((uint8_t *)chunks_at(heap->side, slot) + heap->offset);
}

static bool before(const struct timer *a, const struct timer *b)
{
    return a->due < b->due || (a->due == b->due && a->seq < b->seq);
}

const struct timer *timer_earlier(const struct timer *a, const struct timer *b)
{
    return a == NULL || (b != NULL && before(b, a)) ? b : a;
}

static void put(struct timer_heap *heap, uint32_t place, const struct timer *timer)
{
    *timer_at(heap, place) = *timer;
    *place_of(heap, timer->slot) = place + 1;
}

static void sift_up(struct timer_heap *heap, uint32_t place, const struct timer *timer)
{
    while (place > 0) {
        uint32_t parent = (place - 1) / 2;
        struct timer above = *timer_at(heap, parent);
        if (!before(timer, &above)) break;
        put(heap, place, &above);
        place = parent;
    }
    put(heap, place, timer);
}

static void sift_down(struct timer_heap *heap, uint32_t place, const struct timer *timer)
{
    for (;;) {
        uint64_t child = (uint64_t)place * 2 + 1;
        if (child >= heap->count) break;
        if (child + 1 < heap->count &&
            before(timer_at(heap, (uint32_t)child + 1), timer_at(heap, (uint32_t)child))) {
            child++;
        }
        struct timer below = *timer_at(heap, (uint32_t)child);
        if (!before(&below, timer)) break;
        put(heap, place, &below);
        place = (uint32_t)child;
    }
    put(heap, place, timer);
}

/* Sifts @timer up or down, starting from the vacant position @place. */
static void settle(struct timer_heap *heap, uint32_t place, const struct timer *timer)
{
    if (place > 0 && before(timer, timer_at(heap, (place - 1) / 2))) {
        sift_up(heap, place, timer);
    } else {
        sift_down(heap, place, timer);
    }
}

void timer_heap_add(struct timer_heap *heap, const struct timer *timer)
{
    KTH_ASSERT(*place_of(heap, timer->slot) == 0);
    if (heap->count == heap->first_capacity && heap->count < CHUNK_ITEMS) {
        heap->first_capacity = heap->count == 0 ? 4 : heap->count * 2;
        chunks_resize_first(&heap->timers, heap->first_capacity);
    }
    chunks_ensure(&heap->timers, heap->count);
    heap->count++;
    sift_up(heap, heap->count - 1, timer);
}

static inline uint32_t place_known(const struct timer_heap *heap, uint32_t slot)
{
    uint32_t place = *place_of(heap, slot);
    KTH_ASSERT(place > 0);
    KTH_ASSERT(place <= heap->count);
    KTH_ASSERT(timer_at(heap, place - 1)->slot == slot);
    return place - 1;
}

void timer_heap_remove(struct timer_heap *heap, uint32_t slot)
{
    uint32_t place = place_known(heap, slot);
    *place_of(heap, slot) = 0;
    heap->count--;
    if (place != heap->count) {
        struct timer last = *timer_at(heap, heap->count);
        settle(heap, place, &last);
    }
    /* Keep spare capacity, so that a heap of steady size does not repeatedly allocate and free a
     * chunk. */
    if (heap->count % CHUNK_ITEMS == CHUNK_ITEMS / 2) {
        chunks_trim(&heap->timers, heap->count + CHUNK_ITEMS);
    }
}

void timer_heap_move(struct timer_heap *heap, uint32_t slot, uint64_t due)
{
    uint32_t place = place_known(heap, slot);
    struct timer timer = *timer_at(heap, place);
    if (timer.due == due) return;
    timer.due = due;
    settle(heap, place, &timer);
}

void timer_heap_set(struct timer_heap *heap, uint32_t slot, uint64_t due)
{
    bool is_in = *place_of(heap, slot) != 0;
    if (due == UINT64_MAX) {
        if (is_in) timer_heap_remove(heap, slot);
    } else if (is_in) {
        timer_heap_move(heap, slot, due);
    } else {
        timer_heap_add(heap, &(struct timer){.due = due, .seq = slot, .slot = slot});
    }
}

const struct timer *timer_heap_first(const struct timer_heap *heap)
{
    return heap->count == 0 ? NULL : timer_at(heap, 0);
}

uint64_t timer_heap_due(const struct timer_heap *heap)
{
    return heap->count == 0 ? UINT64_MAX : timer_at(heap, 0)->due;
}

bool timer_heap_contains(const struct timer_heap *heap, const struct timer *timer)
{
    uint32_t place = *place_of(heap, timer->slot);
    if (place == 0 || place > heap->count) return false;
    const struct timer *held = timer_at(heap, place - 1);
    if (held->slot != timer->slot || held->due != timer->due || held->seq != timer->seq) {
        return false;
    }
    return place == 1 || !before(held, timer_at(heap, (place - 2) / 2));
}

uint32_t timer_heap_collect(const struct timer_heap *heap, uint64_t due, uint32_t *slots_out,
                            uint32_t count_max)
{
    /* Search breadth-first, using @slots_out as the queue of heap positions. The last loop converts
     * the positions to slots. */
    uint32_t given = 0;
    if (heap->count > 0 && count_max > 0 && timer_at(heap, 0)->due <= due) slots_out[given++] = 0;
    for (uint32_t i = 0; i < given && given < count_max; i++) {
        uint64_t child = 2ull * slots_out[i] + 1;
        for (uint64_t c = child; c < child + 2 && c < heap->count && given < count_max; c++) {
            if (timer_at(heap, (uint32_t)c)->due <= due) slots_out[given++] = (uint32_t)c;
        }
    }
    for (uint32_t i = 0; i < given; i++) {
        slots_out[i] = timer_at(heap, slots_out[i])->slot;
    }
    return given;
}

bool timer_heap_search(const struct timer_heap *heap,
                       bool (*accepts)(const void *context, uint32_t slot), const void *context,
                       uint32_t tests_max, uint32_t *slot_out)
{
    uint64_t pending[34] = {0}; /* A depth-first search leaves one position on each level. */
    uint32_t pending_count = 1;
    const struct timer *best = NULL;
    while (pending_count > 0) {
        uint64_t place = pending[--pending_count];
        if (place >= heap->count) continue;
        const struct timer *timer = timer_at(heap, (uint32_t)place);
        if (best != NULL && before(best, timer)) continue;
        if (tests_max-- == 0) return false;
        if (accepts(context, timer->slot)) {
            best = timer;
        } else {
            pending[pending_count++] = 2 * place + 2;
            pending[pending_count++] = 2 * place + 1;
        }
    }
    *slot_out = best == NULL ? SLOT_NONE : best->slot;
    return true;
}
