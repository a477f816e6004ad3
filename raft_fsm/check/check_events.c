#include "raft_fsm/check/check_parts.h"

#include <stdlib.h>

#include "raft_fsm/base/memory.h"

const char *check_events(const struct fsm *fsm, uint64_t *hash_sum)
{
    uint64_t last = fsm->core.event;
    uint64_t oldest = event_ring_oldest(&fsm->events, last);
    uint64_t at_ms = 0;
    if (fsm->events.records.used != last - oldest + 1) return "the number of events is wrong";
    for (uint64_t seq = oldest; seq <= last; seq++) {
        const struct event *event = event_ring_at(&fsm->events, seq);
        const char *why = event_invalid_reason(event);
        if (why != NULL) return why;
        if (event->seq != seq) return "an event is in the wrong slot";
        if (event->at_ms < at_ms) return "events are out of order";
        at_ms = event->at_ms;
        *hash_sum += event_hash(event);
    }
    return NULL;
}

static const char *check_number(const struct fsm *fsm, uint32_t slot, uint32_t events,
                                uint32_t *expired)
{
    const struct queue_side *side = queue_side_at(&fsm->queues, slot);
    if (side->events != events) return "a queue has the wrong event count";
    if (!queue_table_has_expired(&fsm->queues, slot)) return NULL;
    (*expired)++;
    if (!queue_side_is_referenced(side)) return "an expired queue has no events or tombstones";
    if (queue_side_has_jobs(side)) return "an expired queue has jobs";
    if (queue_table_find_any(&fsm->queues, queue_name(&fsm->queues, slot)) != slot) {
        return "an expired queue is not found by name";
    }
    return NULL;
}

const char *check_expired_queues(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes)
{
    uint32_t count = fsm->queues.records.slot_count;
    uint32_t *events = memory_alloc_zeroed((size_t)count + 1, sizeof(*events));
    uint64_t last = fsm->core.event;
    for (uint64_t seq = event_ring_oldest(&fsm->events, last); seq <= last; seq++) {
        uint32_t queue = event_ring_at(&fsm->events, seq)->queue;
        events[queue < count ? queue : count]++;
    }
    const char *why = events[count] == 0 ? NULL : "an event has an unknown queue number";
    uint32_t expired = 0;
    for (uint32_t slot = 0; slot < count && why == NULL; slot++) {
        why = check_number(fsm, slot, events[slot], &expired);
        if (!queue_table_has_expired(&fsm->queues, slot)) continue;
        *hash_sum += queue_hash(queue_at(&fsm->queues, slot), slot);
        *state_bytes += QUEUE_COST;
    }
    free(events);
    if (why != NULL) return why;
    return expired == fsm->queues.expired_count ? NULL : "the number of expired queues is wrong";
}
