/* backlog_table.h - Stores the backlogs. A backlog is the claimable, ungrouped jobs of one task in one
 * queue, and exists only while it has a job. See state/task/backlogs.h.
 *
 * Snapshots do not store backlogs, and a restore rebuilds them. Not thread-safe. */
#ifndef KTH_RAFT_FSM_TASK_BACKLOG_TABLE_H
#define KTH_RAFT_FSM_TASK_BACKLOG_TABLE_H

#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/queue/claimable.h"

struct backlog {
    struct claimable jobs; /* Linked through job_side.in_session. */
    uint64_t task_hash;    /* The key_hash_text() of the task, whose name only the jobs store. */
    uint32_t job_count;
    uint32_t head_place; /* The position in queue_backlogs.by_head. */
    uint32_t next_free;
};

struct backlog_table {
    struct chunks items; /* struct backlog */
    uint32_t slot_count;
    uint32_t first_free;
    struct hash_index by_task; /* The backlogs of the queues that have more than one. */
};

void backlog_table_init(struct backlog_table *table);
void backlog_table_release(struct backlog_table *table);

/* Adds an empty backlog, and returns its slot. */
uint32_t backlog_table_add(struct backlog_table *table, uint64_t task_hash);
void backlog_table_remove(struct backlog_table *table, uint32_t slot);

static inline struct backlog *backlog_at(const struct backlog_table *table, uint32_t slot)
{
    return chunks_at(&table->items, slot);
}

#endif
