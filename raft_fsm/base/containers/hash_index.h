/* hash_index.h - from a hash to the slots of the records that have it. Lookup only, by design: there
 * is no way to walk it, so that no answer can depend on where an entry lies.
 *
 * Open addressing; it grows and shrinks a few entries at a time, so that no command pays for moving
 * them all. A larger table is taken some time before it is needed, so that the system can have cleared its
 * pages by then. The caller compares keys. One thread. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_HASH_INDEX_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_HASH_INDEX_H

#include <stdbool.h>
#include <stdint.h>

struct hash_table {
    uint64_t *entry; /* 0: empty; else the hash's upper half and slot + 1 */
    uint32_t mask;
};

struct hash_index {
    struct hash_table now;
    struct hash_table old;  /* entry is NULL unless its entries are on their way to `now` */
    struct hash_table next; /* entry is NULL until `now` is nearly full: twice as large */
    uint32_t old_next;      /* the first of them that was not looked at */
    uint32_t count;
    uint32_t shrink_below; /* `now` shrinks with fewer entries, and is nearly full with `most` */
    uint32_t nearly_full;
};

struct hash_probe {
    uint32_t tag;
    uint32_t at;
    bool in_old;
};

void hash_index_init(struct hash_index *index);
void hash_index_release(struct hash_index *index);

/* Room for @count entries at once: for a restore. Requires: the index is empty. */
void hash_index_reserve(struct hash_index *index, uint32_t count);

/* The slots whose hash has the same upper half as @hash, one after the other; SLOT_NONE ends. */
uint32_t hash_index_first(const struct hash_index *index, uint64_t hash, struct hash_probe *probe);
uint32_t hash_index_next(const struct hash_index *index, struct hash_probe *probe);

/* Requires: that pair is not there; it is there. */
void hash_index_insert(struct hash_index *index, uint64_t hash, uint32_t slot);
void hash_index_remove(struct hash_index *index, uint64_t hash, uint32_t slot);

/* Bytes of memory that it takes. */
uint64_t hash_index_bytes(const struct hash_index *index);

#endif
