/* hash_index.h - An open-addressing hash table that maps a hash to record slots.
 *
 * The index deliberately has no iterator, so no result can depend on the order of its entries. It
 * stores no keys, so the caller must compare the key of each candidate slot.
 *
 * Resizing is incremental, so no single command pays for moving all entries. The next larger table
 * is allocated early, which gives the operating system time to zero its pages. Not thread-safe. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_HASH_INDEX_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_HASH_INDEX_H

#include <stdint.h>

struct hash_table {
    /* Each entry packs the upper 32 bits of a hash with the slot number plus 1. An empty entry is
     * 0. */
    uint64_t *entry;
    uint32_t mask;
};

struct hash_index {
    struct hash_table now;
    /* The previous table while its entries migrate to `now`. Otherwise old.entry is NULL. */
    struct hash_table old;
    /* A table twice the size, allocated once `now` is nearly full. Until then next.entry is
     * NULL. */
    struct hash_table next;
    uint32_t old_next; /* The next position in `old` to migrate. */
    uint32_t count;
    uint32_t shrink_below; /* `now` shrinks when count falls below this. */
    uint32_t nearly_full;  /* `next` is allocated when count reaches this. */
};

struct hash_probe {
    uint32_t tag;
    uint32_t at;
    bool in_old;
};

void hash_index_init(struct hash_index *index);
void hash_index_release(struct hash_index *index);

/* Allocates capacity for @count entries up front, for restoring a snapshot. The index must be
 * empty. */
void hash_index_reserve(struct hash_index *index, uint32_t count);

/* These functions iterate over the candidate slots for @hash, which are the slots inserted with the
 * same upper 32 hash bits. Each call returns the next candidate, or SLOT_NONE at the end. */
uint32_t hash_index_first(const struct hash_index *index, uint64_t hash, struct hash_probe *probe);
uint32_t hash_index_next(const struct hash_index *index, struct hash_probe *probe);

/* Starts loading the memory that a search for @hash reads first. */
void hash_index_prefetch(const struct hash_index *index, uint64_t hash);

/* Inserts or removes the pair (@hash, @slot). The pair must be absent before an insert and present
 * before a remove. */
void hash_index_insert(struct hash_index *index, uint64_t hash, uint32_t slot);
void hash_index_remove(struct hash_index *index, uint64_t hash, uint32_t slot);

/* Returns the memory used by the index, in bytes. */
uint64_t hash_index_bytes(const struct hash_index *index);

#endif
