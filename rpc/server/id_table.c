#include "rpc/server/id_table.h"

#include <stddef.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"

#define SLOTS_MIN 16u

static struct id_link **slot_of(const struct id_table *table, uint64_t id)
{
    /* Most ids are consecutive. Multiplicative hashing also spreads ids that have a common
     * stride. */
    uint64_t hash = id * 0x9E3779B97F4A7C15u;
    return &table->slots[(hash >> 32) & (table->slot_count - 1)];
}

static bool grow(struct id_table *table)
{
    uint32_t slot_count = table->slot_count == 0 ? SLOTS_MIN : table->slot_count * 2;
    struct id_link **slots = calloc(slot_count, sizeof(*slots));
    if (slots == NULL) return false;
    struct id_table grown = {.slots = slots, .slot_count = slot_count, .count = table->count};
    for (uint32_t i = 0; i < table->slot_count; i++) {
        struct id_link *link = table->slots[i];
        while (link != NULL) {
            struct id_link *next = link->next;
            struct id_link **slot = slot_of(&grown, link->id);
            link->next = *slot;
            *slot = link;
            link = next;
        }
    }
    free(table->slots);
    *table = grown;
    return true;
}

void id_table_init(struct id_table *table)
{
    *table = (struct id_table){0};
}

void id_table_release(struct id_table *table)
{
    KTH_ASSERT(table->count == 0);
    free(table->slots);
    *table = (struct id_table){0};
}

struct id_link *id_table_find(const struct id_table *table, uint64_t id)
{
    if (table->count == 0) return NULL;
    struct id_link *link = *slot_of(table, id);
    while (link != NULL && link->id != id) {
        link = link->next;
    }
    return link;
}

bool id_table_add(struct id_table *table, struct id_link *link)
{
    if (table->count == table->slot_count && !grow(table)) return false;
    struct id_link **slot = slot_of(table, link->id);
    link->next = *slot;
    *slot = link;
    table->count++;
    return true;
}

void id_table_remove(struct id_table *table, struct id_link *link)
{
    KTH_ASSERT(table->count > 0);
    struct id_link **at = slot_of(table, link->id);
    while (*at != link) {
        KTH_ASSERT(*at != NULL);
        at = &(*at)->next;
    }
    *at = link->next;
    link->next = NULL;
    table->count--;
}
