/* tombstone_table.h - what is remembered of removed jobs, by id and in the order of their removal.
 *
 * The oldest is forgotten first, so that neither a heap nor a list is needed. One thread; the frozen queue
 * of records may be read by another. */
#ifndef KTH_RAFT_FSM_TOMBSTONE_TOMBSTONE_TABLE_H
#define KTH_RAFT_FSM_TOMBSTONE_TOMBSTONE_TABLE_H

#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/record_queue.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/word_hash.h"

#define TOMBSTONE_WORDS 6u /* see base/word_hash.h */

struct tombstone {
    struct kth_id id;
    uint64_t content_hash; /* tells a repeated enqueue from another one */
    uint64_t token;        /* of the last lease; 0: it was never claimed */
    uint64_t removed_ms;   /* on the lease clock, which never jumps */
    uint8_t state;         /* that it ended in */
    uint8_t end;           /* what ended the last lease: enum job_end */
    uint8_t zero[6];
};

_Static_assert(OFFSET_AFTER(struct tombstone, zero) == TOMBSTONE_WORDS * 8,
               "a new field goes to the end");

/* What each counts for in the size of the state: the record, and its part of the index. */
#define TOMBSTONE_COST 64u

struct tombstone_table {
    struct record_queue records; /* struct tombstone */
    struct hash_index by_id;     /* their places */
};

void tombstone_table_init(struct tombstone_table *table, struct cow *cow);

/* Requires: no snapshot is open. */
void tombstone_table_release(struct tombstone_table *table);

/* NULL: the id is not known. Valid until the next change of the table. */
const struct tombstone *tombstone_table_find(const struct tombstone_table *table,
                                             const struct kth_id *id);

/* Requires: the id is not there, and nothing in the table was removed later. */
void tombstone_table_add(struct tombstone_table *table, const struct tombstone *tombstone);

/* The one that was removed first; NULL: there is none. */
const struct tombstone *tombstone_table_first(const struct tombstone_table *table);

/* Forgets the first. Requires: there is one. */
void tombstone_table_drop(struct tombstone_table *table);

uint64_t tombstone_hash(const struct tombstone *tombstone);

/* What cannot be in one by itself, as fixed text; NULL: nothing. */
const char *tombstone_invalid_reason(const struct tombstone *tombstone);

#endif
