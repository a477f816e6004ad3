/* pages.h - A paged copy-on-write table of fixed-size records.
 *
 * Records are stored in pages of at most 64 KiB. Freezing the table for a snapshot copies only the
 * page pointers. The first write to a page after the freeze copies the page, and the frozen table
 * keeps the original. A page is freed when its last record is removed.
 *
 * A slot is the index of a record in the table. An unused slot reads as all zeros, so each record
 * type needs a field that is never zero to show that its slot is in use.
 *
 * One thread owns the table. Another thread may read a frozen table, because its pages never
 * change. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_PAGES_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_PAGES_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/containers/chunks.h"
#include "raft_fsm/base/containers/cow.h"

#define PAGE_BYTES_MAX (64u * 1024)

struct page {
    uint8_t *data; /* NULL if no slot in the page is in use. */
    uint32_t epoch;
    uint32_t used;
};

struct pages {
    struct cow *cow;
    struct page *page;
    uint32_t page_count;
    uint32_t page_capacity;
    uint32_t record_bytes;
    uint32_t shift;      /* A page holds 1 << shift records. */
    uint32_t slot_count; /* One more than the highest slot ever used. */
    uint32_t used;
    struct chunks free_slots; /* A stack of the slot numbers (uint32_t) that can be reused. */
    uint32_t free_count;
};

struct frozen_pages {
    uint8_t **page; /* An element is NULL if no slot in that page is in use. */
    uint32_t page_count;
    uint32_t record_bytes;
    uint32_t shift;
    uint32_t slot_count;
};

/* Initializes an empty table. @record_bytes must be a multiple of 8, and @cow must outlive the
 * table. */
void pages_init(struct pages *pages, struct cow *cow, uint32_t record_bytes);

/* Frees the table. Any frozen copy must have been thawed first. */
void pages_release(struct pages *pages);

/* Allocates a slot and returns its number. The new record is zeroed. */
uint32_t pages_take_slot(struct pages *pages);
void pages_free_slot(struct pages *pages, uint32_t slot);

/* These functions are for tables whose owner chooses the slot numbers. pages_place_slot() allocates
 * @slot, which must be unused and at most slot_count. pages_drop_slot() frees @slot without making
 * it available to pages_take_slot(). */
void pages_place_slot(struct pages *pages, uint32_t slot);
void pages_drop_slot(struct pages *pages, uint32_t slot);
void pages_skip_slot(struct pages *pages); /* Appends one unused slot. */

/* Returns the record in @slot for reading. The slot must be in use. The pointer is valid until the
 * table next changes. */
static inline const void *pages_at(const struct pages *pages, uint32_t slot)
{
    KTH_ASSERT(slot < pages->slot_count);
    const uint8_t *data = pages->page[slot >> pages->shift].data;
    KTH_ASSERT(data != NULL);
    return data + (uint64_t)(slot & ((1u << pages->shift) - 1)) * pages->record_bytes;
}

/* Like pages_at(), but accepts any slot below slot_count. For an unused slot, returns either NULL
 * or a zeroed record. */
const void *pages_peek(const struct pages *pages, uint32_t slot);

/* Replaces page @at, which is shared with a frozen table, with a private copy. */
void pages_unshare(struct pages *pages, uint32_t at);

/* Returns the record in @slot for writing. Copies the page first if a frozen table shares it. */
static inline void *pages_edit(struct pages *pages, uint32_t slot)
{
    KTH_ASSERT(slot < pages->slot_count);
    const struct page *page = &pages->page[slot >> pages->shift];
    KTH_ASSERT(page->data != NULL);
    if (cow_shared(pages->cow, page->epoch)) pages_unshare(pages, slot >> pages->shift);
    return page->data + (uint64_t)(slot & ((1u << pages->shift) - 1)) * pages->record_bytes;
}

/* Copies the page pointers to @frozen_out. Call this together with cow_freeze(). Returns false if
 * allocation fails. */
bool pages_freeze(const struct pages *pages, struct frozen_pages *frozen_out);

/* Frees @frozen and any pages that the live table no longer uses. @frozen may be all zeros. */
void pages_thaw(const struct pages *pages, struct frozen_pages *frozen);

/* Returns the record in @slot, which must be below slot_count. Returns NULL if no slot in that page
 * is in use. */
static inline const void *frozen_pages_at(const struct frozen_pages *frozen, uint32_t slot)
{
    KTH_ASSERT(slot < frozen->slot_count);
    const uint8_t *data = frozen->page[slot >> frozen->shift];
    if (data == NULL) return NULL;
    return data + (uint64_t)(slot & ((1u << frozen->shift) - 1)) * frozen->record_bytes;
}

#endif
