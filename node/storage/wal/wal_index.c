#include "node/storage/wal/wal_index.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/assert.h"

#define CAPACITY_FIRST 1024u

static_assert(sizeof(struct wal_item) <= 32, "the index of a long log must stay small");

void wal_index_init(struct wal_index *index, uint64_t first)
{
    *index = (struct wal_index){.first = first};
}

void wal_index_release(struct wal_index *index)
{
    free(index->items);
    wal_index_init(index, 1);
}

uint64_t wal_index_last(const struct wal_index *index)
{
    return index->first + index->count - 1;
}

const struct wal_item *wal_index_find(const struct wal_index *index, uint64_t at)
{
    if (at < index->first || at - index->first >= index->count) return NULL;
    return &index->items[index->head + (size_t)(at - index->first)];
}

/* Makes space for one more item. If the first half of the array is unused, moves the items to the
 * front instead of growing the array. Returns false if allocation fails. */
static bool reserve_one(struct wal_index *index)
{
    if (index->head + index->count < index->capacity) return true;
    if (index->head > 0 && index->head >= index->capacity / 2) {
        memmove(index->items, index->items + index->head, index->count * sizeof(index->items[0]));
        index->head = 0;
        return true;
    }
    if (index->capacity > SIZE_MAX / 2 / sizeof(index->items[0])) return false;
    size_t capacity = index->capacity == 0 ? CAPACITY_FIRST : index->capacity * 2;
    struct wal_item *items = realloc(index->items, capacity * sizeof(items[0]));
    if (items == NULL) return false;
    index->items = items;
    index->capacity = capacity;
    return true;
}

bool wal_index_push(struct wal_index *index, const struct wal_item *item)
{
    const struct wal_item *last = wal_index_find(index, wal_index_last(index));
    KTH_ASSERT(last == NULL || last->pos < item->pos);
    if (!reserve_one(index)) return false;
    index->items[index->head + index->count] = *item;
    index->count++;
    return true;
}

void wal_index_truncate(struct wal_index *index, uint64_t at)
{
    KTH_ASSERT(at >= index->first);
    KTH_ASSERT(at - index->first <= index->count);
    index->count = (size_t)(at - index->first);
}

void wal_index_reset(struct wal_index *index, uint64_t first)
{
    index->head = 0;
    index->count = 0;
    index->first = first;
}

void wal_index_drop_before(struct wal_index *index, uint64_t pos)
{
    while (index->count > 0 && index->items[index->head].pos < pos) {
        index->head++;
        index->count--;
        index->first++;
    }
}
