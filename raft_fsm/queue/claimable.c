#include "raft_fsm/queue/claimable.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/memory.h"

/* When a queue has no claimable jobs left, its bucket array is freed only if the array has space
 * for more than this many buckets. */
#define CAPACITY_KEPT 64u

void claimable_release(struct claimable *claimable)
{
    if (claimable->capacity > 1) free(claimable->bucket);
    *claimable = (struct claimable){.bucket = NULL};
}

/* Returns the number of buckets with a lower priority than @priority. */
static uint32_t lower_bound(const struct claimable *claimable, uint32_t priority)
{
    uint32_t low = 0;
    uint32_t high = claimable->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (claimable->bucket[middle].priority < priority) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void grow(struct claimable *claimable)
{
    if (claimable->capacity == 0) {
        claimable->bucket = &claimable->only;
        claimable->capacity = 1;
        return;
    }
    struct bucket *allocated = claimable->capacity > 1 ? claimable->bucket : NULL;
    claimable->capacity *= 2;
    claimable->bucket = memory_resize(allocated, claimable->capacity * sizeof(*allocated));
    if (allocated == NULL) claimable->bucket[0] = claimable->only;
}

static struct bucket *insert(struct claimable *claimable, uint32_t at, uint32_t priority)
{
    if (claimable->count == claimable->capacity) grow(claimable);
    struct bucket *bucket = &claimable->bucket[at];
    memmove(bucket + 1, bucket, (claimable->count - at) * sizeof(*bucket));
    claimable->count++;
    bucket->priority = priority;
    slot_list_init(&bucket->available);
    slot_list_init(&bucket->due);
    return bucket;
}

/* Returns true if the highest priority in use is @priority. That is the common case, so the code
 * that adds or removes a bucket is not inlined. */
static bool is_top(const struct claimable *claimable, uint32_t priority)
{
    return claimable->count > 0 && claimable->bucket[claimable->count - 1].priority == priority;
}

__attribute__((noinline)) static struct bucket *find_or_insert(struct claimable *claimable,
                                                               uint32_t priority)
{
    uint32_t at = lower_bound(claimable, priority);
    bool exists = at < claimable->count && claimable->bucket[at].priority == priority;
    return exists ? &claimable->bucket[at] : insert(claimable, at, priority);
}

void claimable_add(struct claimable *claimable, struct slot_links links, uint32_t priority,
                   bool due, uint32_t slot)
{
    struct bucket *bucket = is_top(claimable, priority) ? &claimable->bucket[claimable->count - 1]
                                                        : find_or_insert(claimable, priority);
    slot_list_append(due ? &bucket->due : &bucket->available, links, slot);
}

__attribute__((noinline)) static void remove_bucket(struct claimable *claimable, uint32_t at)
{
    struct bucket *bucket = &claimable->bucket[at];
    claimable->count--;
    memmove(bucket, bucket + 1, (claimable->count - at) * sizeof(*bucket));
    if (claimable->count == 0 && claimable->capacity > CAPACITY_KEPT) claimable_release(claimable);
}

void claimable_remove(struct claimable *claimable, struct slot_links links, uint32_t priority,
                      bool due, uint32_t slot)
{
    uint32_t at =
        is_top(claimable, priority) ? claimable->count - 1 : lower_bound(claimable, priority);
    KTH_ASSERT(at < claimable->count);
    struct bucket *bucket = &claimable->bucket[at];
    KTH_ASSERT(bucket->priority == priority);
    slot_list_remove(due ? &bucket->due : &bucket->available, links, slot);
    if (slot_list_empty(&bucket->available) && slot_list_empty(&bucket->due)) {
        remove_bucket(claimable, at);
    }
}

const struct bucket *claimable_top(const struct claimable *claimable)
{
    return claimable->count == 0 ? NULL : &claimable->bucket[claimable->count - 1];
}

bool claimable_find(const struct claimable *claimable, uint32_t priority, uint32_t *place_out)
{
    uint32_t at = lower_bound(claimable, priority);
    if (at < claimable->count && claimable->bucket[at].priority == priority) {
        *place_out = at;
        return true;
    }
    if (at == 0) return false;
    *place_out = at - 1;
    return true;
}
