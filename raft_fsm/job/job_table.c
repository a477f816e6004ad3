#include "raft_fsm/job/job_table.h"

#include "raft_fsm/base/containers/key_hash.h"

void job_table_init(struct job_table *table, struct cow *cow)
{
    pages_init(&table->records, cow, sizeof(struct job));
    hash_index_init(&table->by_id);
    hash_index_init(&table->by_key);
    hash_index_init(&table->copies);
    chunks_init(&table->side, sizeof(struct job_side));
    chunks_init(&table->retry_places, sizeof(uint32_t));
}

void job_table_release(struct job_table *table, struct cow *cow)
{
    for (uint32_t slot = 0; slot < table->records.slot_count; slot++) {
        const struct job *job = pages_peek(&table->records, slot);
        if (job == NULL || job->state == 0) continue;
        struct job copy = *job;
        job_free_blobs(&copy, cow);
    }
    pages_release(&table->records);
    hash_index_release(&table->by_id);
    hash_index_release(&table->by_key);
    hash_index_release(&table->copies);
    chunks_release(&table->side);
    chunks_release(&table->retry_places);
}

uint32_t job_table_find(const struct job_table *table, const struct kth_id *id)
{
    struct hash_probe probe;
    uint32_t slot = hash_index_first(&table->by_id, key_hash_id(id), &probe);
    while (slot != SLOT_NONE && !kth_id_equal(&job_at(table, slot)->id, id)) {
        slot = hash_index_next(&table->by_id, &probe);
    }
    return slot;
}

uint32_t job_table_add(struct job_table *table, const struct kth_id *id)
{
    uint32_t slot = pages_take_slot(&table->records);
    struct job *job = pages_edit(&table->records, slot);
    job->id = *id;
    chunks_ensure(&table->side, slot);
    *job_side_at(table, slot) = (struct job_side){.session_slot = SLOT_NONE};
    hash_index_insert(&table->by_id, key_hash_id(id), slot);
    return slot;
}

void job_table_remove(struct job_table *table, uint32_t slot)
{
    hash_index_remove(&table->by_id, key_hash_id(&job_at(table, slot)->id), slot);
    pages_free_slot(&table->records, slot);
}
