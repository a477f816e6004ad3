/* pages.h - a table of records of one fixed size that can be frozen in O(pages).
 *
 * Records lie in pages of at most 64 KiB. A frozen table is a copy of the page pointers; the first
 * change to a page after that copies the page, and the old one stays with the frozen table. A page
 * whose last record goes is given back.
 *
 * A slot that is not in use reads as zero bytes, so a record needs some field that is never zero.
 * Threads: one owner. A frozen table may be read by another thread; it holds pages that nobody
 * changes. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_PAGES_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_PAGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/containers/chunks.h"
#include "raft_fsm/base/containers/cow.h"

#define PAGE_BYTES_MAX (64u * 1024)

struct page {
    uint8_t *data; /* NULL: no slot of it is in use */
    uint32_t epoch;
    uint32_t used;
};

struct pages {
    struct cow *cow;
    struct page *page;
    uint32_t page_count;
    uint32_t page_capacity;
    uint32_t record_bytes;
    uint32_t shift;      /* a page holds 1 << shift records */
    uint32_t slot_count; /* slots that were ever in use lie below */
    uint32_t used;
    struct chunks free_slots; /* a stack of uint32_t */
    uint32_t free_count;
};

struct frozen_pages {
    uint8_t **page; /* NULL: no slot of it is in use */
    uint32_t page_count;
    uint32_t record_bytes;
    uint32_t shift;
    uint32_t slot_count;
};

/* An empty table of records of @record_bytes (a multiple of 8). @cow must outlive it. */
void pages_init(struct pages *pages, struct cow *cow, uint32_t record_bytes);

/* Requires: no frozen table is left. */
void pages_release(struct pages *pages);

/* Takes a slot into use; its record is zeroed. */
uint32_t pages_take_slot(struct pages *pages);
void pages_free_slot(struct pages *pages, uint32_t slot);

/* For a table whose owner chooses the slots: takes @slot, which is not in use and at most slot_count,
 * into use; gives it back without keeping it for pages_take_slot(). */
void pages_place_slot(struct pages *pages, uint32_t slot);
void pages_drop_slot(struct pages *pages, uint32_t slot);
void pages_skip_slot(struct pages *pages); /* slot_count rises by one that is not in use */

/* The record for reading, until the next change of the table. Requires: the slot is in use. */
static inline const void *pages_at(const struct pages *pages, uint32_t slot)
{
    KTH_ASSERT(slot < pages->slot_count);
    const uint8_t *data = pages->page[slot >> pages->shift].data;
    KTH_ASSERT(data != NULL);
    return data + (uint64_t)(slot & ((1u << pages->shift) - 1)) * pages->record_bytes;
}

/* Like pages_at(), for a slot that may be out of use (NULL) but is below slot_count. */
const void *pages_peek(const struct pages *pages, uint32_t slot);

/* Copies page @at, which a frozen table shares. */
void pages_unshare(struct pages *pages, uint32_t at);

/* The record for writing; its page is copied first if a frozen table shares it. */
static inline void *pages_edit(struct pages *pages, uint32_t slot)
{
    KTH_ASSERT(slot < pages->slot_count);
    const struct page *page = &pages->page[slot >> pages->shift];
    KTH_ASSERT(page->data != NULL);
    if (cow_shared(pages->cow, page->epoch)) pages_unshare(pages, slot >> pages->shift);
    return page->data + (uint64_t)(slot & ((1u << pages->shift) - 1)) * pages->record_bytes;
}

/* Copies the page pointers to @frozen_out; call it together with cow_freeze(). False: no memory. */
bool pages_freeze(const struct pages *pages, struct frozen_pages *frozen_out);

/* Frees the table and the pages that only it still has. Safe on a zeroed table. */
void pages_thaw(const struct pages *pages, struct frozen_pages *frozen);

/* The record at @slot (below slot_count), or NULL if its page has none in use. */
static inline const void *frozen_pages_at(const struct frozen_pages *frozen, uint32_t slot)
{
    KTH_ASSERT(slot < frozen->slot_count);
    const uint8_t *data = frozen->page[slot >> frozen->shift];
    if (data == NULL) return NULL;
    return data + (uint64_t)(slot & ((1u << frozen->shift) - 1)) * frozen->record_bytes;
}

#endif
