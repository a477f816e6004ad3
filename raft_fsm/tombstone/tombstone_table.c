#include "raft_fsm/tombstone/tombstone_table.h"

#include "raft_fsm/base/containers/key_hash.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/job.h"

void tombstone_table_init(struct tombstone_table *table, struct cow *cow)
{
    record_queue_init(&table->records, cow, sizeof(struct tombstone));
    hash_index_init(&table->by_id);
}

void tombstone_table_release(struct tombstone_table *table)
{
    record_queue_release(&table->records);
    hash_index_release(&table->by_id);
}

const struct tombstone *tombstone_table_find(const struct tombstone_table *table,
                                             const struct kth_id *id)
{
    struct hash_probe probe;
    if (table->records.count == 0) return NULL;
    uint32_t place = hash_index_first(&table->by_id, key_hash_id(id), &probe);
    for (; place != SLOT_NONE; place = hash_index_next(&table->by_id, &probe)) {
        const struct tombstone *tombstone = record_queue_at(&table->records, place);
        if (kth_id_equal(&tombstone->id, id)) return tombstone;
    }
    return NULL;
}

void tombstone_table_add(struct tombstone_table *table, const struct tombstone *tombstone)
{
    uint32_t place = record_queue_add(&table->records, tombstone);
    hash_index_insert(&table->by_id, key_hash_id(&tombstone->id), place);
}

const struct tombstone *tombstone_table_first(const struct tombstone_table *table)
{
    return table->records.count == 0 ? NULL : record_queue_nth(&table->records, 0);
}

void tombstone_table_drop(struct tombstone_table *table)
{
    const struct tombstone *first = record_queue_nth(&table->records, 0);
    hash_index_remove(&table->by_id, key_hash_id(&first->id), table->records.first);
    record_queue_drop(&table->records);
}

uint64_t tombstone_hash(const struct tombstone *tombstone)
{
    return word_hash_added(word_hash(tombstone, TOMBSTONE_WORDS), tombstone, TOMBSTONE_WORDS * 8,
                           sizeof(*tombstone));
}

const char *tombstone_invalid_reason(const struct tombstone *tombstone)
{
    bool ended = tombstone->state >= KTH_JOB_COMPLETED && tombstone->state <= KTH_JOB_DISCARDED;
    if (kth_id_is_zero(&tombstone->id)) return "a removed job has no id";
    if (!ended) return "a removed job had not finished";
    if (tombstone->removed_ms > KTH_TIME_MS_MAX) return "a job was removed after the year 9999";
    if (tombstone->is_duplicate > 1) return "a tombstone has an invalid duplicate flag";
    if (tombstone->zero != 0) return "a tombstone has nonzero padding";
    return NULL;
}
