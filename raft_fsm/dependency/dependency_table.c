#include "raft_fsm/dependency/dependency_table.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

void dependency_table_init(struct dependency_table *table)
{
    cow_init(&table->own);
    pages_init(&table->edges, &table->own, sizeof(struct dependency_edge));
    pages_init(&table->groups, &table->own, sizeof(struct dependency_group));
    chunks_init(&table->edge_links, sizeof(struct slot_link));
    chunks_init(&table->group_side, sizeof(uint32_t));
    hash_index_init(&table->by_upstream);
    hash_index_init(&table->by_dependent);
    timer_heap_init(&table->ready, &table->group_side, 0);
    table->followers = 0;
}

void dependency_table_release(struct dependency_table *table)
{
    timer_heap_release(&table->ready);
    hash_index_release(&table->by_upstream);
    hash_index_release(&table->by_dependent);
    chunks_release(&table->edge_links);
    chunks_release(&table->group_side);
    pages_release(&table->edges);
    pages_release(&table->groups);
    cow_release(&table->own);
}

static uint64_t slot_hash(uint32_t slot)
{
    return XXH3_64bits(&slot, sizeof(slot));
}

uint32_t dependency_table_group(const struct dependency_table *table, uint32_t upstream)
{
    struct hash_probe probe;
    uint32_t group = hash_index_first(&table->by_upstream, slot_hash(upstream), &probe);
    while (group != SLOT_NONE && dependency_group_at(table, group)->upstream != upstream + 1) {
        group = hash_index_next(&table->by_upstream, &probe);
    }
    return group;
}

uint32_t dependency_table_edge(const struct dependency_table *table, uint32_t dependent,
                               unsigned lists)
{
    struct hash_probe probe;
    uint32_t edge = hash_index_first(&table->by_dependent, slot_hash(dependent), &probe);
    for (; edge != SLOT_NONE; edge = hash_index_next(&table->by_dependent, &probe)) {
        const struct dependency_edge *found = dependency_edge_at(table, edge);
        if (found->dependent == dependent && (lists >> found->list & 1) != 0) break;
    }
    return edge;
}

static uint32_t group_make(struct dependency_table *table, uint32_t upstream)
{
    uint32_t slot = pages_take_slot(&table->groups);
    struct dependency_group *group = pages_edit(&table->groups, slot);
    group->upstream = upstream;
    for (size_t i = 0; i < DEPENDENTS_LISTS; i++) {
        slot_list_init(&group->list[i]);
    }
    chunks_ensure(&table->group_side, slot);
    hash_index_insert(&table->by_upstream, slot_hash(upstream - 1), slot);
    return slot;
}

void dependency_table_add(struct dependency_table *table, const struct dependency_edge *edge)
{
    uint32_t at = dependency_table_group(table, edge->upstream - 1);
    if (at == SLOT_NONE) at = group_make(table, edge->upstream);
    uint32_t slot = pages_take_slot(&table->edges);
    struct dependency_edge *record = pages_edit(&table->edges, slot);
    *record = *edge;
    record->group = at;
    chunks_ensure(&table->edge_links, slot);
    struct dependency_group *group = pages_edit(&table->groups, at);
    slot_list_append(&group->list[edge->list], dependency_edge_links(table), slot);
    group->count[edge->list]++;
    if (edge->list == DEPENDENTS_FOLLOWERS) table->followers++;
    hash_index_insert(&table->by_dependent, slot_hash(edge->dependent), slot);
}

void dependency_table_remove(struct dependency_table *table, uint32_t slot)
{
    const struct dependency_edge *edge = dependency_edge_at(table, slot);
    uint32_t at = edge->group;
    struct dependency_group *group = pages_edit(&table->groups, at);
    slot_list_remove(&group->list[edge->list], dependency_edge_links(table), slot);
    group->count[edge->list]--;
    if (edge->list == DEPENDENTS_FOLLOWERS) table->followers--;
    hash_index_remove(&table->by_dependent, slot_hash(edge->dependent), slot);
    pages_free_slot(&table->edges, slot);
    for (size_t i = 0; i < DEPENDENTS_LISTS; i++) {
        if (group->count[i] > 0) return;
    }
    dependency_table_ready(table, at, 0, false);
    hash_index_remove(&table->by_upstream, slot_hash(group->upstream - 1), at);
    pages_free_slot(&table->groups, at);
}

void dependency_table_ready(struct dependency_table *table, uint32_t group, uint64_t rank,
                            bool ready)
{
    const uint32_t *place = chunks_at(&table->group_side, group);
    const struct timer timer = {.due = 0, .seq = rank, .slot = group};
    if (*place != 0) {
        if (ready && timer_heap_contains(&table->ready, &timer)) return;
        timer_heap_remove(&table->ready, group);
    }
    if (ready) timer_heap_add(&table->ready, &timer);
}
