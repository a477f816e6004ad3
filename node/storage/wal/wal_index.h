/* wal_index.h - In-memory map from Raft index to log position.
 *
 * The map covers one contiguous range of indexes and uses 24 bytes per entry. Loop thread only. */
#ifndef KTH_NODE_STORAGE_WAL_WAL_INDEX_H
#define KTH_NODE_STORAGE_WAL_WAL_INDEX_H

#include <stddef.h>
#include <stdint.h>

struct wal_item {
    uint64_t pos; /* Position of the record; increases with the index. */
    uint64_t term;
    uint32_t payload_bytes;
    uint8_t type;
};

struct wal_index {
    struct wal_item *items;
    size_t head; /* The items before this offset have been dropped. */
    size_t count;
    size_t capacity;
    uint64_t first; /* Index of items[head], or of the next entry if the map is empty. */
};

/* Initializes an empty map whose next entry is @first. Does not allocate. */
void wal_index_init(struct wal_index *index, uint64_t first);
void wal_index_release(struct wal_index *index);

/* Returns the index of the last entry, or first - 1 if the map is empty. */
uint64_t wal_index_last(const struct wal_index *index);

/* Returns the item for index @at, or NULL if the entry is not in the log. The pointer is valid
 * until the map changes. */
const struct wal_item *wal_index_find(const struct wal_index *index, uint64_t at);

/* Appends an entry. Returns false if allocation fails. */
bool wal_index_push(struct wal_index *index, const struct wal_item *item);

/* Drops the entries from index @at onward. Requires first <= @at <= last + 1. */
void wal_index_truncate(struct wal_index *index, uint64_t at);

/* Drops all entries and sets the next index to @first. */
void wal_index_reset(struct wal_index *index, uint64_t first);

/* Drops the entries that are stored before the given position. */
void wal_index_drop_before(struct wal_index *index, uint64_t pos);

#endif
