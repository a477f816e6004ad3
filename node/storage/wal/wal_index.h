/* wal_index.h - where each entry of the log lies: 24 bytes an entry, one run of indexes.
 * Loop thread only. */
#ifndef KTH_NODE_STORAGE_WAL_WAL_INDEX_H
#define KTH_NODE_STORAGE_WAL_WAL_INDEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct wal_item {
    uint64_t place; /* wal_place() of its record; rises with the index */
    uint64_t term;
    uint32_t payload_bytes;
    uint8_t type;
};

struct wal_index {
    struct wal_item *items;
    size_t head; /* items before it were dropped */
    size_t count;
    size_t capacity;
    uint64_t first; /* index of items[head]; of the next entry if there is none */
};

/* Empty; the next entry is @first. Takes no memory. */
void wal_index_init(struct wal_index *index, uint64_t first);
void wal_index_release(struct wal_index *index);

/* Index of the last entry; first - 1 if there is none. */
uint64_t wal_index_last(const struct wal_index *index);

/* NULL: it is not in the log. Valid until the index changes. */
const struct wal_item *wal_index_find(const struct wal_index *index, uint64_t at);

/* Appends the entry after the last. False: no memory. */
bool wal_index_push(struct wal_index *index, const struct wal_item *item);

/* Drops the entries at and after @at. Requires: first <= @at <= last + 1. */
void wal_index_truncate(struct wal_index *index, uint64_t at);

/* Drops all entries; the next one is @first. */
void wal_index_reset(struct wal_index *index, uint64_t first);

/* Drops the entries whose place is before @place. */
void wal_index_drop_before(struct wal_index *index, uint64_t place);

#endif
