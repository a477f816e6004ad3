/* tombstone_table.h - Tombstones of removed jobs, indexed by id and ordered by removal time.
 *
 * The oldest tombstone always expires first, so a FIFO queue is enough. Not thread-safe, but
 * another thread may read a frozen copy of the queue. */
#ifndef KTH_RAFT_FSM_TOMBSTONE_TOMBSTONE_TABLE_H
#define KTH_RAFT_FSM_TOMBSTONE_TOMBSTONE_TABLE_H

#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/record_queue.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/word_hash.h"

/* The number of 8-byte words of struct tombstone that the digest always includes. See
 * base/word_hash.h. */
#define TOMBSTONE_WORDS 6u

struct tombstone {
    struct kth_id id;
    union {
        struct {
            uint64_t content_hash; /* Used to recognize a repeated enqueue. */
            uint64_t token;        /* The last lease token, or 0 if the job was never claimed. */
        };
        struct kth_id holder; /* With `is_duplicate`, the job that held the unique key. */
    };
    uint64_t removed_ms;  /* When the job was removed, on the lease clock, which never jumps. */
    uint8_t state;        /* The job's final state. */
    uint8_t end;          /* What ended the last lease (enum job_end). */
    uint8_t is_duplicate; /* Since feature level 10: 1 for a relayed job that was never stored. */
    uint8_t zero;
    /* Since feature level 4: the number of the job's queue plus 1, or 0 if it was not recorded. */
    uint32_t queue_ref;
};

static_assert(OFFSET_AFTER(struct tombstone, queue_ref) == TOMBSTONE_WORDS * 8,
              "new fields must be added at the end");

/* A tombstone's contribution to the state size, including its index entry. */
#define TOMBSTONE_COST 64u

struct tombstone_table {
    struct record_queue records; /* struct tombstone */
    struct hash_index by_id;     /* Maps an id to a position in `records`. */
};

void tombstone_table_init(struct tombstone_table *table, struct cow *cow);

/* Frees the table. No snapshot may be open. */
void tombstone_table_release(struct tombstone_table *table);

/* Returns the tombstone for @id, or NULL. The pointer is valid until the table changes. */
const struct tombstone *tombstone_table_find(const struct tombstone_table *table,
                                             const struct kth_id *id);

/* Appends @tombstone. Its id must be new, and no other tombstone may have a later removal time. */
void tombstone_table_add(struct tombstone_table *table, const struct tombstone *tombstone);

/* Returns the oldest tombstone, or NULL if the table is empty. */
const struct tombstone *tombstone_table_first(const struct tombstone_table *table);

/* Removes the oldest tombstone. The table must not be empty. */
void tombstone_table_drop(struct tombstone_table *table);

uint64_t tombstone_hash(const struct tombstone *tombstone);

/* Validates the tombstone on its own. Returns a static description of the first problem, or
 * NULL. */
const char *tombstone_invalid_reason(const struct tombstone *tombstone);

#endif
