#include "raft_fsm/pin/pin_table.h"

#include <stdlib.h>

#include "raft_fsm/base/containers/key_hash.h"
#include "raft_fsm/base/containers/slot_list.h"

void pin_table_init(struct pin_table *table)
{
    cow_init(&table->own);
    pages_init(&table->records, &table->own, sizeof(struct pin));
    hash_index_init(&table->by_id);
    chunks_init(&table->places, sizeof(uint32_t));
    timer_heap_init(&table->batches, &table->places, 0);
}

static void free_members(const struct pin *pin)
{
    timer_heap_release(pin->members);
    free(pin->members);
}

void pin_table_release(struct pin_table *table)
{
    for (uint32_t slot = 0; slot < table->records.slot_count; slot++) {
        const struct pin *pin = pages_peek(&table->records, slot);
        if (pin != NULL && pin->members != NULL) free_members(pin);
    }
    timer_heap_release(&table->batches);
    chunks_release(&table->places);
    hash_index_release(&table->by_id);
    pages_release(&table->records);
    cow_release(&table->own);
}

uint32_t pin_table_find(const struct pin_table *table, const struct kth_id *id)
{
    struct hash_probe probe;
    if (table->records.used == 0) return SLOT_NONE;
    uint32_t slot = hash_index_first(&table->by_id, key_hash_id(id), &probe);
    while (slot != SLOT_NONE && !kth_id_equal(&pin_at(table, slot)->id, id)) {
        slot = hash_index_next(&table->by_id, &probe);
    }
    return slot;
}

uint32_t pin_table_ensure(struct pin_table *table, const struct kth_id *id)
{
    uint32_t slot = pin_table_find(table, id);
    if (slot != SLOT_NONE) return slot;
    slot = pages_take_slot(&table->records);
    struct pin *pin = pages_edit(&table->records, slot);
    pin->id = *id;
    chunks_ensure(&table->places, slot);
    hash_index_insert(&table->by_id, key_hash_id(id), slot);
    return slot;
}

void pin_table_trim(struct pin_table *table, uint32_t slot)
{
    struct pin *pin = pages_edit(&table->records, slot);
    if (pin->members != NULL && pin->members->count == 0) {
        free_members(pin);
        pin->members = NULL;
    }
    if (pin->members != NULL) return;
    for (unsigned i = 0; i < DEPENDENTS_COUNT; i++) {
        if (pin->dependents[i] > 0) return;
    }
    hash_index_remove(&table->by_id, key_hash_id(&pin->id), slot);
    pages_free_slot(&table->records, slot);
}
