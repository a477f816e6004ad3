/* job_table.h - The table of all jobs, including JOB_GONE records, indexed by slot and by id.
 *
 * Derived data, such as list links and heap positions, is in `side`, which has one item per slot.
 * Not thread-safe. */
#ifndef KTH_RAFT_FSM_JOB_JOB_TABLE_H
#define KTH_RAFT_FSM_JOB_JOB_TABLE_H

#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/job/job_record.h"

struct job_side {
    struct slot_link in_state; /* Link in the list for the job's queue and state. */
    /* Link in the session's job list while executing, in the group's job list or the task's backlog while claimable, in the dead-letter list while
     * discarded, in a list of payload_usage.h while completed, or in the queue's delayed messages while scheduled. */
    struct slot_link in_session;
    union {                       /* SLOT_NONE if none applies. */
        uint32_t session_slot;    /* The session's slot while executing. */
        uint32_t age_place;       /* A waiting message's position in queue_messages.by_age. */
        uint32_t pin_place;       /* A pinned job's position in a heap of retention/pins.h. */
        uint32_t converted_place; /* A scheduled job's position in the heap of clock_lead.h. */
    };
    uint32_t timer_place; /* The job's position in its timer heap. See timer_heap.h. */
};

struct job_table {
    struct pages records;     /* struct job */
    struct hash_index by_id;  /* For lookups only, never iterated. */
    struct hash_index by_key; /* Jobs with JOB_FLAG_KEY, by unique key. */
    /* Members that have taken the outcome of a timed key's holder. See transition_follow.h. */
    struct hash_index copies;
    struct chunks side; /* struct job_side */
    /* Each due retry's position in queue_side.due_retries, as a uint32_t. Grows on demand. */
    struct chunks retry_places;
};

void job_table_init(struct job_table *table, struct cow *cow);

/* Frees the table and the jobs' blobs. No snapshot may be open. */
void job_table_release(struct job_table *table, struct cow *cow);

/* Returns the slot of the job with @id, or SLOT_NONE. */
uint32_t job_table_find(const struct job_table *table, const struct kth_id *id);

/* Adds a zeroed record with @id, which must be new, and returns its slot. */
uint32_t job_table_add(struct job_table *table, const struct kth_id *id);

/* Removes the record. The caller must first free its blobs and remove it from lists and heaps. */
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
