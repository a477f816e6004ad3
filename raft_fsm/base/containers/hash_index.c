#include "raft_fsm/base/containers/hash_index.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/memory.h"

#define SIZE_MIN 64u
#define MOVED    ((uint64_t)1 << 32) /* Marks an entry that was migrated or removed. */

/* How many positions of the old table each insert or remove migrates. Migration therefore takes
 * (old table size / 16) operations. At least that many operations separate two shrinks, so a
 * migration always finishes before the next shrink. */
#define MOVE_STEP 16u

static uint64_t entry_of(uint32_t tag, uint32_t slot)
{
    return (uint64_t)tag << 32 | (slot + 1);
}

static uint32_t entry_tag(uint64_t entry)
{
    return (uint32_t)(entry >> 32);
}

static bool entry_has_slot(uint64_t entry)
{
    return (uint32_t)entry != 0;
}

static uint32_t hash_tag(uint64_t hash)
{
    return (uint32_t)(hash >> 32);
}

void hash_index_init(struct hash_index *index)
{
    *index = (struct hash_index){.now = {.entry = NULL}};
}

void hash_index_release(struct hash_index *index)
{
    free(index->now.entry);
    free(index->old.entry);
    free(index->next.entry);
    hash_index_init(index);
}

static void now_set(struct hash_index *index, struct hash_table table)
{
    uint64_t size = (uint64_t)table.mask + 1;
    index->now = table;
    index->shrink_below = size > SIZE_MIN ? (uint32_t)(size / 8) : 0;
    index->nearly_full = (uint32_t)(size * 7 / 10);
}

static struct hash_table table_new(uint32_t size)
{
    return (struct hash_table){
        .entry = memory_alloc_zeroed(size, sizeof(uint64_t)),
        .mask = size - 1,
    };
}

void hash_index_reserve(struct hash_index *index, uint32_t count)
{
    KTH_ASSERT(index->count == 0 && index->old.entry == NULL);
    uint32_t size = SIZE_MIN;
    while (size < (1u << 31) && (uint64_t)count * 4 > (uint64_t)size * 3) {
        size *= 2;
    }
    hash_index_release(index);
    now_set(index, table_new(size));
}

static void table_put(struct hash_table *table, uint64_t entry)
{
    uint32_t at = entry_tag(entry) & table->mask;
    while (table->entry[at] != 0) {
        at = (at + 1) & table->mask;
    }
    table->entry[at] = entry;
}

/* Migrates up to @count positions of the old table. Each migrated entry leaves a MOVED marker, so
 * that probes continue past it. */
static void move_some(struct hash_index *index, uint32_t count)
{
    if (index->old.entry == NULL) return;
    for (; count > 0; count--) {
        uint64_t *entry = &index->old.entry[index->old_next];
        if (entry_has_slot(*entry)) {
            table_put(&index->now, *entry);
            *entry = MOVED;
        }
        if (index->old_next == index->old.mask) {
            free(index->old.entry);
            index->old = (struct hash_table){.entry = NULL};
            return;
        }
        index->old_next++;
    }
}

/* Makes @table the current table, and starts migrating the entries of the previous table into
 * it. */
static void replace_now(struct hash_index *index, struct hash_table table)
{
    index->old = index->now;
    index->old_next = 0;
    now_set(index, table);
    index->next = (struct hash_table){.entry = NULL};
}

static void grow_if_needed(struct hash_index *index)
{
    if (index->count < index->nearly_full) return;
    if (index->now.entry == NULL) {
        now_set(index, table_new(SIZE_MIN));
        return;
    }
    uint32_t size = index->now.mask + 1;
    if (index->next.entry == NULL) {
        KTH_ASSERT(size <= UINT32_MAX / 4);
        index->next = table_new(size * 2);
    }
    if ((uint64_t)(index->count + 1) * 4 <= (uint64_t)size * 3) return;
    /* Finish any earlier migration. Normally that migration ended long before the table has to grow
     * again. */
    move_some(index, UINT32_MAX);
    replace_now(index, index->next);
}

static void shrink_if_needed(struct hash_index *index)
{
    if (index->count >= index->shrink_below || index->old.entry != NULL) return;
    free(index->next.entry);
    replace_now(index, table_new((index->now.mask + 1) / 2));
}

static uint32_t probe_step(const struct hash_index *index, struct hash_probe *probe)
{
    for (;;) {
        const struct hash_table *table = probe->in_old ? &index->old : &index->now;
        while (table->entry != NULL) {
            uint64_t entry = table->entry[probe->at];
            if (entry == 0) break;
            probe->at = (probe->at + 1) & table->mask;
            if (entry_tag(entry) == probe->tag && entry_has_slot(entry)) return (uint32_t)entry - 1;
        }
        if (probe->in_old || index->old.entry == NULL) return SLOT_NONE;
        probe->in_old = true;
        probe->at = probe->tag & index->old.mask;
    }
}

__attribute__((flatten)) uint32_t hash_index_first(const struct hash_index *index, uint64_t hash,
                                                   struct hash_probe *probe)
{
    *probe = (struct hash_probe){
        .tag = hash_tag(hash),
        .at = hash_tag(hash) & index->now.mask,
    };
    return probe_step(index, probe);
}

uint32_t hash_index_next(const struct hash_index *index, struct hash_probe *probe)
{
    return probe_step(index, probe);
}

void hash_index_prefetch(const struct hash_index *index, uint64_t hash)
{
    uint32_t tag = hash_tag(hash);
    if (index->now.entry != NULL) __builtin_prefetch(&index->now.entry[tag & index->now.mask]);
    if (index->old.entry != NULL) __builtin_prefetch(&index->old.entry[tag & index->old.mask]);
}

void hash_index_insert(struct hash_index *index, uint64_t hash, uint32_t slot)
{
    KTH_ASSERT(slot < SLOT_NONE - 1);
    grow_if_needed(index);
    move_some(index, MOVE_STEP);
    table_put(&index->now, entry_of(hash_tag(hash), slot));
    index->count++;
}

/* Deletes the entry at @at by backward shifting, so that probes still reach the later entries. */
static void gap_close(struct hash_table *table, uint32_t at)
{
    uint32_t next = (at + 1) & table->mask;
    while (table->entry[next] != 0) {
        uint32_t home = entry_tag(table->entry[next]) & table->mask;
        if (((next - home) & table->mask) >= ((next - at) & table->mask)) {
            table->entry[at] = table->entry[next];
            at = next;
        }
        next = (next + 1) & table->mask;
    }
    table->entry[at] = 0;
}

static bool table_find(const struct hash_table *table, uint64_t entry, uint32_t *at_out)
{
    if (table->entry == NULL) return false;
    uint32_t at = entry_tag(entry) & table->mask;
    while (table->entry[at] != 0) {
        if (table->entry[at] == entry) {
            *at_out = at;
            return true;
        }
        at = (at + 1) & table->mask;
    }
    return false;
}

void hash_index_remove(struct hash_index *index, uint64_t hash, uint32_t slot)
{
    uint64_t entry = entry_of(hash_tag(hash), slot);
    uint32_t at = 0;
    if (table_find(&index->now, entry, &at)) {
        gap_close(&index->now, at);
    } else {
        bool found = table_find(&index->old, entry, &at);
        KTH_ASSERT(found);
        index->old.entry[at] = MOVED;
    }
    index->count--;
    move_some(index, MOVE_STEP);
    shrink_if_needed(index);
}

uint64_t hash_index_bytes(const struct hash_index *index)
{
    uint64_t bytes = 0;
    if (index->now.entry != NULL) bytes += ((uint64_t)index->now.mask + 1) * sizeof(uint64_t);
    if (index->next.entry != NULL) bytes += ((uint64_t)index->next.mask + 1) * sizeof(uint64_t);
    if (index->old.entry != NULL) bytes += ((uint64_t)index->old.mask + 1) * sizeof(uint64_t);
    return bytes;
}
