#include "rpc/client/containers/request_ids.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"

#define CAPACITY_MIN 16u

void request_ids_init(struct request_ids *ids)
{
    *ids = (struct request_ids){0};
}

void request_ids_release(struct request_ids *ids)
{
    KTH_ASSERT(ids->count == 0);
    free(ids->slots);
    request_ids_init(ids);
}

static struct request_id_slot *slot_of(const struct request_ids *ids, uint64_t number)
{
    return &ids->slots[number & (ids->capacity - 1)];
}

/* Doubles the capacity. Two ids that differ modulo the old capacity also differ modulo the new
 * capacity, so growing causes no collisions. */
static bool grow(struct request_ids *ids)
{
    size_t capacity = ids->capacity == 0 ? CAPACITY_MIN : ids->capacity * 2;
    struct request_id_slot *slots = calloc(capacity, sizeof *slots);
    if (slots == NULL) return false;
    struct request_ids grown = {slots, capacity, ids->count, ids->last};
    for (size_t i = 0; i < ids->capacity; i++) {
        struct request_id_slot entry = ids->slots[i];
        if (entry.value != NULL) *slot_of(&grown, entry.number) = entry;
    }
    free(ids->slots);
    *ids = grown;
    return true;
}

bool request_ids_assign(struct request_ids *ids, void *value, uint64_t *number_out)
{
    KTH_ASSERT(value != NULL);
    if (ids->count >= ids->capacity / 2 && !grow(ids)) return false;
    uint64_t number = ids->last + 1;
    while (slot_of(ids, number)->value != NULL) {
        number++;
    }
    *slot_of(ids, number) = (struct request_id_slot){number, value};
    ids->last = number;
    ids->count++;
    *number_out = number;
    return true;
}

void *request_ids_find(const struct request_ids *ids, uint64_t number)
{
    if (ids->count == 0) return NULL;
    const struct request_id_slot *slot = slot_of(ids, number);
    return slot->number == number ? slot->value : NULL;
}

void request_ids_remove(struct request_ids *ids, uint64_t number)
{
    struct request_id_slot *slot = slot_of(ids, number);
    KTH_ASSERT(slot->number == number);
    KTH_ASSERT(slot->value != NULL);
    slot->value = NULL;
    ids->count--;
}
