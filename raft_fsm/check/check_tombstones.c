#include "raft_fsm/check/check_parts.h"

#include "raft_fsm/state/transition_tombstone.h"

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
    return NULL;
}
