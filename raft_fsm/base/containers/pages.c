#include "raft_fsm/base/containers/pages.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/memory.h"

void pages_init(struct pages *pages, struct cow *cow, uint32_t record_bytes)
{
    KTH_ASSERT(record_bytes > 0);
    KTH_ASSERT(record_bytes % 8 == 0);
    KTH_ASSERT(record_bytes <= PAGE_BYTES_MAX);
    uint32_t shift = 0;
    while ((record_bytes << (shift + 1)) <= PAGE_BYTES_MAX) {
        shift++;
    }
    *pages = (struct pages){.cow = cow, .record_bytes = record_bytes, .shift = shift};
    chunks_init(&pages->free_slots, sizeof(uint32_t));
}

void pages_release(struct pages *pages)
{
    for (uint32_t i = 0; i < pages->page_count; i++) {
        free(pages->page[i].data);
    }
    free(pages->page);
    chunks_release(&pages->free_slots);
    pages->page = NULL;
    pages->page_count = pages->page_capacity = pages->slot_count = pages->used = 0;
    pages->free_count = 0;
}

static size_t page_bytes(const struct pages *pages)
{
    return (size_t)pages->record_bytes << pages->shift;
}

static void page_fill(struct pages *pages, uint32_t at)
{
    struct page *page = &pages->page[at];
    page->data = memory_alloc_zeroed(1, page_bytes(pages));
    page->epoch = pages->cow->epoch;
    page->used = 0;
}

static uint32_t slot_append(struct pages *pages)
{
    uint32_t slot = pages->slot_count;
    KTH_ASSERT(slot < SLOT_NONE - 1);
    uint32_t at = slot >> pages->shift;
    if (at == pages->page_capacity) {
        uint32_t capacity = at < 16 ? 16 : at * 2;
        pages->page = memory_resize(pages->page, capacity * sizeof(pages->page[0]));
        pages->page_capacity = capacity;
    }
    if (at == pages->page_count) {
        pages->page[at] = (struct page){.data = NULL};
        pages->page_count++;
    }
    pages->slot_count++;
    return slot;
}

static void slot_use(struct pages *pages, uint32_t slot)
{
    uint32_t at = slot >> pages->shift;
    if (pages->page[at].data == NULL) page_fill(pages, at);
    pages->page[at].used++;
    pages->used++;
}

uint32_t pages_take_slot(struct pages *pages)
{
    uint32_t slot;
    if (pages->free_count > 0) {
        pages->free_count--;
        memcpy(&slot, chunks_at(&pages->free_slots, pages->free_count), sizeof(slot));
    } else {
        slot = slot_append(pages);
    }
    slot_use(pages, slot);
    return slot;
}

void pages_place_slot(struct pages *pages, uint32_t slot)
{
    if (slot == pages->slot_count) (void)slot_append(pages);
    KTH_ASSERT(slot < pages->slot_count);
    slot_use(pages, slot);
}

void pages_skip_slot(struct pages *pages)
{
    (void)slot_append(pages);
}

void pages_drop_slot(struct pages *pages, uint32_t slot)
{
    struct page *page = &pages->page[slot >> pages->shift];
    KTH_ASSERT(page->used > 0);
    page->used--;
    pages->used--;
    if (page->used == 0) {
        /* If the open snapshot shares the page, pages_thaw() frees it later. */
        if (!cow_shared(pages->cow, page->epoch)) free(page->data);
        page->data = NULL;
    } else {
        memset(pages_edit(pages, slot), 0, pages->record_bytes);
    }
}

void pages_free_slot(struct pages *pages, uint32_t slot)
{
    pages_drop_slot(pages, slot);
    chunks_ensure(&pages->free_slots, pages->free_count);
    memcpy(chunks_at(&pages->free_slots, pages->free_count), &slot, sizeof(slot));
    pages->free_count++;
}

const void *pages_peek(const struct pages *pages, uint32_t slot)
{
    KTH_ASSERT(slot < pages->slot_count);
    if (pages->page[slot >> pages->shift].data == NULL) return NULL;
    return pages_at(pages, slot);
}

void pages_unshare(struct pages *pages, uint32_t at)
{
    struct page *page = &pages->page[at];
    uint8_t *copy = memory_alloc(page_bytes(pages));
    memcpy(copy, page->data, page_bytes(pages));
    page->data = copy; /* The snapshot now owns the old page. */
    page->epoch = pages->cow->epoch;
}

bool pages_freeze(const struct pages *pages, struct frozen_pages *frozen_out)
{
    struct frozen_pages frozen = {
        .page = malloc((pages->page_count + 1) * sizeof(frozen.page[0])),
        .page_count = pages->page_count,
        .record_bytes = pages->record_bytes,
        .shift = pages->shift,
        .slot_count = pages->slot_count,
    };
    if (frozen.page == NULL) return false;
    for (uint32_t i = 0; i < pages->page_count; i++) {
        frozen.page[i] = pages->page[i].data;
    }
    *frozen_out = frozen;
    return true;
}

void pages_thaw(const struct pages *pages, struct frozen_pages *frozen)
{
    KTH_ASSERT(frozen->page_count <= pages->page_count);
    for (uint32_t i = 0; i < frozen->page_count; i++) {
        if (frozen->page[i] != pages->page[i].data) free(frozen->page[i]);
    }
    free(frozen->page);
    *frozen = (struct frozen_pages){.page = NULL};
}
