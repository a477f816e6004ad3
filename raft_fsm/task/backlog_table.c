#include "raft_fsm/task/backlog_table.h"

void backlog_table_init(struct backlog_table *table)
{
    *table = (struct backlog_table){.first_free = SLOT_NONE};
    chunks_init(&table->items, sizeof(struct backlog));
    hash_index_init(&table->by_task);
}

void backlog_table_release(struct backlog_table *table)
{
    for (uint32_t slot = 0; slot < table->slot_count; slot++) {
        claimable_release(&backlog_at(table, slot)->jobs);
    }
    chunks_release(&table->items);
    hash_index_release(&table->by_task);
}

uint32_t backlog_table_add(struct backlog_table *table, uint64_t task_hash)
{
    uint32_t slot = table->first_free;
    if (slot == SLOT_NONE) {
        slot = table->slot_count++;
        chunks_ensure(&table->items, slot);
    } else {
        table->first_free = backlog_at(table, slot)->next_free;
    }
    *backlog_at(table, slot) = (struct backlog){.task_hash = task_hash};
    return slot;
}

void backlog_table_remove(struct backlog_table *table, uint32_t slot)
{
    struct backlog *backlog = backlog_at(table, slot);
    claimable_release(&backlog->jobs);
    backlog->next_free = table->first_free;
    table->first_free = slot;
}
