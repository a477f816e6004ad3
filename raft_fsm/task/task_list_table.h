/* task_list_table.h - The lists of tasks that sessions have declared.
 *
 * A fleet of workers shares one list, so each distinct list is stored once, for as long as a session
 * refers to it. A list's id is the hash of its names, which is the same on every node and is never 0.
 * Not thread-safe. */
#ifndef KTH_RAFT_FSM_TASK_TASK_LIST_TABLE_H
#define KTH_RAFT_FSM_TASK_TASK_LIST_TABLE_H

#include "raft_fsm/base/containers/blob.h"
#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/containers/slot_list.h"

struct task_list {
    uint64_t id;        /* 0 for an unused slot. */
    struct blob *names; /* As in struct command_session_tasks. */
};

struct task_list_side {
    struct hash_index by_name; /* Maps a task to its offset in `names`. */
    uint32_t sessions;
};

struct task_list_table {
    struct pages records; /* struct task_list */
    struct hash_index by_id;
    struct chunks side; /* struct task_list_side */
};

void task_list_table_init(struct task_list_table *table, struct cow *cow);
void task_list_table_release(struct task_list_table *table, struct cow *cow);

/* Returns the id of the list of @names. */
uint64_t task_list_id(struct slice names);

/* Returns what the valid list of @names adds to the state size. */
uint64_t task_list_cost(struct slice names);

/* Returns the slot of the list with @id, or SLOT_NONE. */
uint32_t task_list_find(const struct task_list_table *table, uint64_t id);

/* Adds the valid list of @names, whose id must be new, and returns its slot. */
uint32_t task_list_add(struct task_list_table *table, struct cow *cow, struct slice names);
void task_list_remove(struct task_list_table *table, struct cow *cow, uint32_t slot);

static inline struct slice task_list_names(const struct task_list_table *table, uint32_t slot)
{
    const struct task_list *list = pages_at(&table->records, slot);
    return blob_slice(list->names);
}

static inline struct task_list_side *task_list_side_at(const struct task_list_table *table,
                                                       uint32_t slot)
{
    return chunks_at(&table->side, slot);
}

/* Returns true if the list at @slot has @task, whose key_hash_text() is @hash. */
bool task_list_has(const struct task_list_table *table, uint32_t slot, struct slice task,
                   uint64_t hash);

/* Returns true if any list has @task. The work is proportional to the number of slots. */
bool task_list_any_has(const struct task_list_table *table, struct slice task);

#endif
