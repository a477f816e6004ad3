#include "raft_fsm/check/check_parts.h"

#include <stdlib.h>

#include "raft_fsm/base/memory.h"
#include "raft_fsm/state/transition_tombstone.h"

/* Checks each queue's count of tombstones. The tombstones' queue numbers must be valid. */
static const char *check_queue_counts(const struct fsm *fsm)
{
    const struct record_queue *records = &fsm->tombstones.records;
    uint32_t queues = fsm->queues.records.slot_count;
    uint32_t *by_ref = memory_alloc_zeroed((size_t)queues + 1, sizeof(*by_ref));
    for (uint32_t i = 0; i < records->count; i++) {
        const struct tombstone *tombstone = record_queue_nth(records, i);
        by_ref[tombstone->queue_ref]++;
    }
    uint32_t slot = 0;
    while (slot < queues && queue_side_at(&fsm->queues, slot)->tombstones == by_ref[slot + 1]) {
        slot++;
    }
    free(by_ref);
    return slot == queues ? NULL : "a queue has the wrong tombstone count";
}

const char *check_tombstones(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes)
{
    const struct record_queue *records = &fsm->tombstones.records;
    uint64_t removed_ms = 0;
    for (uint32_t i = 0; i < records->count; i++) {
        const struct tombstone *tombstone = record_queue_nth(records, i);
        const char *why = tombstone_state_error(fsm, tombstone);
        if (why != NULL) return why;
        if (tombstone_table_find(&fsm->tombstones, &tombstone->id) != tombstone) {
            return "a removed job is not found by its id";
        }
        if (tombstone->removed_ms < removed_ms) return "removed jobs are out of order";
        removed_ms = tombstone->removed_ms;
        *hash_sum += tombstone_hash(tombstone);
        *state_bytes += TOMBSTONE_COST;
    }
    if (records->count != fsm->tombstones.by_id.count) {
        return "the tombstone index has the wrong size";
    }
    return check_queue_counts(fsm);
}
