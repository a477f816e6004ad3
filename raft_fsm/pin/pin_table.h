/* pin_table.h - Reference counts that keep finished jobs from being removed.
 *
 * Records are found by the id of a job or a batch, and do not depend on whether that job or batch
 * exists. The table is derived from the jobs. Not thread-safe. */
#ifndef KTH_RAFT_FSM_PIN_PIN_TABLE_H
#define KTH_RAFT_FSM_PIN_PIN_TABLE_H

#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/containers/timer_heap.h"
#include "raft_fsm/base/job_id.h"

/* The dependents that keep a job. A cancelled dependent can also count as a dead letter. */
enum dependents {
    DEPENDENTS_UNFINISHED,
    DEPENDENTS_CANCELLED,
    DEPENDENTS_DEAD,
    /* Stopped jobs count here instead of as dead letters. They keep only completed jobs, because they
     * are kept for a failed job themselves. */
    DEPENDENTS_RESUMABLE,
    DEPENDENTS_COUNT,
};

struct pin {
    struct kth_id id;
    uint32_t dependents[DEPENDENTS_COUNT]; /* The jobs that depend on the job with this id. */
    struct timer_heap *members; /* The jobs that are kept for the batch with this id, or NULL. */
};

struct pin_table {
    struct cow own; /* Never frozen, because snapshots do not include the records. */
    struct pages records;
    struct hash_index by_id;
    struct chunks places;      /* Each record's position in `batches`, as a uint32_t. */
    struct timer_heap batches; /* The records with members, by the end of their batch's need. */
};

void pin_table_init(struct pin_table *table);
void pin_table_release(struct pin_table *table);

/* Returns the slot of the record for @id, or SLOT_NONE. */
uint32_t pin_table_find(const struct pin_table *table, const struct kth_id *id);

/* Returns the slot of the record for @id, which is added if necessary. */
uint32_t pin_table_ensure(struct pin_table *table, const struct kth_id *id);

/* Frees the record's heap if it is empty, and removes the record if it is then unused. */
void pin_table_trim(struct pin_table *table, uint32_t slot);

static inline const struct pin *pin_at(const struct pin_table *table, uint32_t slot)
{
    return pages_at(&table->records, slot);
}

#endif
