#include "raft_fsm/base/containers/record_queue.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/memory.h"

#define PAGE_SHIFT   10u
#define PAGE_RECORDS (1u << PAGE_SHIFT)
#define PLACE_MASK   ((1u << 31) - 1)

struct record_page {
    uint32_t epoch;
    uint32_t zero;
    uint8_t data[]; /* PAGE_RECORDS records. */
};

void record_queue_init(struct record_queue *queue, struct cow *cow, uint32_t record_bytes)
{
    KTH_ASSERT(record_bytes > 0 && record_bytes % 8 == 0);
    *queue = (struct record_queue){.cow = cow, .record_bytes = record_bytes};
}

static struct record_page **page_of(const struct record_queue *queue, uint32_t place)
{
    return &queue->page[(place >> PAGE_SHIFT) & (queue->page_capacity - 1)];
}

/* Returns the number of allocated pages, including a partly filled page whose records have all been
 * dropped. */
static uint32_t page_count(const struct record_queue *queue)
{
    uint32_t before = queue->first & (PAGE_RECORDS - 1);
    return (before + queue->count + PAGE_RECORDS - 1) >> PAGE_SHIFT;
}

void record_queue_release(struct record_queue *queue)
{
    for (uint32_t i = 0; i < page_count(queue); i++) {
        free(*page_of(queue, queue->first + i * PAGE_RECORDS));
    }
    free(queue->page);
    record_queue_init(queue, queue->cow, queue->record_bytes);
}

/* Doubles the ring and moves each page pointer to its new index. */
static void ring_grow(struct record_queue *queue)
{
    struct record_queue wider = *queue;
    wider.page_capacity = queue->page_capacity == 0 ? 16 : queue->page_capacity * 2;
    KTH_ASSERT(wider.page_capacity <= (PLACE_MASK >> PAGE_SHIFT));
    wider.page = memory_alloc(wider.page_capacity * sizeof(wider.page[0]));
    for (uint32_t i = 0; i < page_count(queue); i++) {
        uint32_t place = queue->first + i * PAGE_RECORDS;
        *page_of(&wider, place) = *page_of(queue, place);
    }
    free(queue->page);
    queue->page = wider.page;
    queue->page_capacity = wider.page_capacity;
}

uint32_t record_queue_add(struct record_queue *queue, const void *record)
{
    uint32_t place = (queue->first + queue->count) & PLACE_MASK;
    uint32_t at = place & (PAGE_RECORDS - 1);
    if (at == 0) {
        if (page_count(queue) == queue->page_capacity) ring_grow(queue);
        size_t bytes = sizeof(struct record_page) + (size_t)queue->record_bytes * PAGE_RECORDS;
        struct record_page *page = memory_alloc(bytes);
        page->epoch = queue->cow->epoch;
        *page_of(queue, place) = page;
    }
    memcpy((*page_of(queue, place))->data + (size_t)at * queue->record_bytes, record,
           queue->record_bytes);
    queue->count++;
    return place;
}

const void *record_queue_at(const struct record_queue *queue, uint32_t place)
{
    KTH_ASSERT(((place - queue->first) & PLACE_MASK) < queue->count);
    size_t at = place & (PAGE_RECORDS - 1);
    return (*page_of(queue, place))->data + at * queue->record_bytes;
}

const void *record_queue_nth(const struct record_queue *queue, uint32_t index)
{
    return record_queue_at(queue, (queue->first + index) & PLACE_MASK);
}

void record_queue_drop(struct record_queue *queue)
{
    KTH_ASSERT(queue->count > 0);
    struct record_page *page = *page_of(queue, queue->first);
    queue->first = (queue->first + 1) & PLACE_MASK;
    queue->count--;
    if ((queue->first & (PAGE_RECORDS - 1)) == 0) cow_free(queue->cow, page->epoch, page);
}

bool record_queue_freeze(const struct record_queue *queue, struct record_queue *frozen_out)
{
    size_t bytes = queue->page_capacity * sizeof(queue->page[0]);
    struct record_page **page = malloc(bytes + 1);
    if (page == NULL) return false;
    if (bytes > 0) memcpy(page, queue->page, bytes);
    *frozen_out = *queue;
    frozen_out->page = page;
    return true;
}

void record_queue_thaw(struct record_queue *frozen)
{
    free(frozen->page);
    *frozen = (struct record_queue){.page = NULL};
}
