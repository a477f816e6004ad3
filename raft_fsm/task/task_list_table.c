#include "raft_fsm/task/task_list_table.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raft_fsm/base/containers/key_hash.h"
#include "raft_fsm/command/types/session_commands.h"

/* What a list and each of its tasks add to the state size, without the names. */
#define LIST_COST 768u
#define TASK_COST 32u

void task_list_table_init(struct task_list_table *table, struct cow *cow)
{
    pages_init(&table->records, cow, sizeof(struct task_list));
    hash_index_init(&table->by_id);
    chunks_init(&table->side, sizeof(struct task_list_side));
}

void task_list_table_release(struct task_list_table *table, struct cow *cow)
{
    for (uint32_t slot = 0; slot < table->records.slot_count; slot++) {
        const struct task_list *list = pages_peek(&table->records, slot);
        if (list != NULL) blob_free(cow, list->names);
        hash_index_release(&task_list_side_at(table, slot)->by_name);
    }
    pages_release(&table->records);
    hash_index_release(&table->by_id);
    chunks_release(&table->side);
}

uint64_t task_list_id(struct slice names)
{
    return XXH3_64bits(names.data, names.size) | 1;
}

uint64_t task_list_cost(struct slice names)
{
    return LIST_COST + names.size + (uint64_t)TASK_COST * task_names_count(names);
}

static uint64_t id_hash(uint64_t id)
{
    struct kth_id key = {{0}};
    put_u64(key.bytes, id);
    return key_hash_id(&key);
}

uint32_t task_list_find(const struct task_list_table *table, uint64_t id)
{
    struct hash_probe probe;
    uint32_t slot = id == 0 ? SLOT_NONE : hash_index_first(&table->by_id, id_hash(id), &probe);
    for (; slot != SLOT_NONE; slot = hash_index_next(&table->by_id, &probe)) {
        const struct task_list *list = pages_at(&table->records, slot);
        if (list->id == id) break;
    }
    return slot;
}

uint32_t task_list_add(struct task_list_table *table, struct cow *cow, struct slice names)
{
    uint32_t slot = pages_take_slot(&table->records);
    struct task_list *list = pages_edit(&table->records, slot);
    *list = (struct task_list){.id = task_list_id(names), .names = blob_new_sealed(cow, &names, 1)};
    hash_index_insert(&table->by_id, id_hash(list->id), slot);

    chunks_ensure(&table->side, slot);
    struct hash_index *by_name = &task_list_side_at(table, slot)->by_name;
    struct reader reader;
    struct slice task;
    hash_index_reserve(by_name, task_names_count(names));
    reader_init(&reader, names);
    for (uint32_t at = 0; task_names_next(&reader, &task); at = (uint32_t)reader.offset) {
        hash_index_insert(by_name, key_hash_text(task), at);
    }
    return slot;
}

void task_list_remove(struct task_list_table *table, struct cow *cow, uint32_t slot)
{
    const struct task_list *list = pages_at(&table->records, slot);
    hash_index_release(&task_list_side_at(table, slot)->by_name);
    hash_index_remove(&table->by_id, id_hash(list->id), slot);
    blob_free(cow, list->names);
    pages_free_slot(&table->records, slot);
}

bool task_list_has(const struct task_list_table *table, uint32_t slot, struct slice task,
                   uint64_t hash)
{
    const struct hash_index *by_name = &task_list_side_at(table, slot)->by_name;
    struct hash_probe probe;
    uint32_t at = hash_index_first(by_name, hash, &probe);
    for (; at != SLOT_NONE; at = hash_index_next(by_name, &probe)) {
        const struct task_list *list = pages_at(&table->records, slot);
        const uint8_t *entry = list->names->data + at;
        if (slice_equal(slice_of(entry + 1, entry[0]), task)) return true;
    }
    return false;
}

bool task_list_any_has(const struct task_list_table *table, struct slice task)
{
    uint64_t hash = key_hash_text(task);
    for (uint32_t slot = 0; slot < table->records.slot_count; slot++) {
        if (task_list_has(table, slot, task, hash)) return true; /* A free slot has no task. */
    }
    return false;
}
