/* job_table.h - all jobs by slot and by id, tombstones included.
 *
 * What is derived (links, heap place) lies in `side`, one item for each slot. One thread. */
#ifndef KTH_RAFT_FSM_JOB_JOB_TABLE_H
#define KTH_RAFT_FSM_JOB_JOB_TABLE_H

#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/job/job_record.h"

struct job_side {
    struct slot_link in_state;   /* the list of its queue and state */
    struct slot_link in_session; /* executing: its session's list; discarded: that of them all */
    uint32_t session_slot;       /* executing: where its session lies */
    uint32_t timer_place;        /* see timer_heap.h */
};

struct job_table {
    struct pages records;     /* struct job */
    struct hash_index by_id;  /* lookup only */
    struct hash_index by_key; /* those with JOB_FLAG_KEY, by their unique keys */
    struct chunks side;       /* struct job_side */
};

void job_table_init(struct job_table *table, struct cow *cow);

/* Frees the blobs as well. Requires: no snapshot is open. */
void job_table_release(struct job_table *table, struct cow *cow);

/* The slot of the job with that id; SLOT_NONE: there is none. */
uint32_t job_table_find(const struct job_table *table, const struct kth_id *id);

/* A new zeroed record under @id, which must not be there yet. */
uint32_t job_table_add(struct job_table *table, const struct kth_id *id);

/* Forgets the job. Requires: its blobs are freed, it is in no list and no heap. */
void job_table_remove(struct job_table *table, uint32_t slot);

static inline const struct job *job_at(const struct job_table *table, uint32_t slot)
{
    return pages_at(&table->records, slot);
}

static inline struct job_side *job_side_at(const struct job_table *table, uint32_t slot)
{
    return chunks_at(&table->side, slot);
}

static inline struct slot_links job_state_links(const struct job_table *table)
{
    return (struct slot_links){&table->side, offsetof(struct job_side, in_state)};
}

static inline struct slot_links job_session_links(const struct job_table *table)
{
    return (struct slot_links){&table->side, offsetof(struct job_side, in_session)};
}

#endif
