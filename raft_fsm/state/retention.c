#include "raft_fsm/state/retention.h"

struct retention_policy {
    uint64_t ms;
    uint32_t count; /* 0 for no limit. */
};

static struct retention_policy policy_of(const struct fsm *fsm, uint32_t slot, uint8_t state)
{
    const struct kth_queue_settings *settings = &queue_at(&fsm->queues, slot)->settings;
    struct retention_policy policy = {settings->completed_ms, settings->completed_count};
    if (state == KTH_JOB_CANCELLED) {
        policy = (struct retention_policy){settings->cancelled_ms, settings->cancelled_count};
    } else if (state == KTH_JOB_DISCARDED) {
        policy = (struct retention_policy){settings->discarded_ms, settings->discarded_count};
    }
    if (policy.ms == 0) policy.ms = fsm->options.retention_ms;
    return policy;
}

uint64_t retention_due(const struct fsm *fsm, uint32_t slot, uint8_t *state_out)
{
    static const uint8_t states[] = {KTH_JOB_COMPLETED, KTH_JOB_CANCELLED, KTH_JOB_DISCARDED};
    const struct queue_side *side = queue_side_at(&fsm->queues, slot);
    uint64_t due = UINT64_MAX;
    for (uint32_t i = 0; i < 3; i++) {
        uint32_t first = side->in_state[states[i]].first;
        if (first == SLOT_NONE) continue;
        struct retention_policy policy = policy_of(fsm, slot, states[i]);
        uint64_t at = job_at(&fsm->jobs, first)->finished_ms + policy.ms;
        if (policy.count != 0 && side->counts[states[i]] > policy.count) at = 0;
        if (at >= due) continue;
        due = at;
        *state_out = states[i];
    }
    return due;
}

uint64_t retention_oldest_completed(const struct fsm *fsm, uint32_t slot)
{
    uint32_t first = queue_side_at(&fsm->queues, slot)->in_state[KTH_JOB_COMPLETED].first;
    if (first == SLOT_NONE) return UINT64_MAX;
    return job_at(&fsm->jobs, first)->finished_ms;
}

void retention_changed(struct fsm *fsm, uint32_t slot)
{
    uint8_t state;
    struct queue_side *side = queue_side_at(&fsm->queues, slot);
    uint64_t due = retention_due(fsm, slot, &state);
    uint64_t oldest_completed_ms = retention_oldest_completed(fsm, slot);
    if (due != side->retention_due) timer_heap_set(&fsm->retention, slot, due);
    if (oldest_completed_ms != side->oldest_completed_ms) {
        timer_heap_set(&fsm->eviction, slot, oldest_completed_ms);
    }
    side->retention_due = due;
    side->oldest_completed_ms = oldest_completed_ms;
}

/* How much of a limit is in use. */
enum usage { USAGE_LOW, USAGE_OVER_HALF, USAGE_OVER_THREE_QUARTERS };

static enum usage usage_of(uint64_t used, uint64_t limit)
{
    uint64_t half = limit / 2;
    if (used <= half) return USAGE_LOW;
    return used > half + half / 2 ? USAGE_OVER_THREE_QUARTERS : USAGE_OVER_HALF;
}

static enum usage higher(enum usage a, enum usage b)
{
    return a > b ? a : b;
}

/* Returns the smaller of @limit and @other, unless @other is 0, which means no limit. */
static uint64_t capped(uint64_t limit, uint64_t other)
{
    return other != 0 && other < limit ? other : limit;
}

/* Tombstones do not count as jobs here, because evicting jobs would only create more tombstones. */
static enum usage usage_of_state(const struct fsm *fsm)
{
    uint64_t limit = capped(fsm_state_max(fsm), fsm->core.disk.state_bytes);
    return higher(usage_of(fsm->jobs.records.used - fsm->jobs_gone, fsm->options.jobs_max),
                  usage_of(fsm->state_bytes, limit));
}

static enum usage usage_of_payloads(const struct fsm *fsm)
{
    uint64_t limit = capped(UINT64_MAX, fsm->core.payload_max_bytes);
    return usage_of(fsm_payload_bytes(fsm), capped(limit, fsm->core.disk.payload_bytes));
}

bool retention_capacity_is_low(const struct fsm *fsm)
{
    return higher(usage_of_state(fsm), usage_of_payloads(fsm)) == USAGE_OVER_THREE_QUARTERS;
}

/* Returns the eviction of the completed job in @slot, which may be SLOT_NONE, at this @usage. */
static struct eviction eviction_of(const struct fsm *fsm, uint32_t slot, enum usage usage)
{
    if (usage == USAGE_LOW || slot == SLOT_NONE) return (struct eviction){UINT64_MAX, SLOT_NONE};
    uint64_t min_age_ms = fsm->options.dedup_window_ms;
    if (fsm_has(fsm, FEATURE_SHORT_RETENTION)) {
        min_age_ms = capped(min_age_ms, usage == USAGE_OVER_HALF ? KTH_COMPLETED_MS_MIN
                                                                 : KTH_COMPLETED_MS_LOW_MEMORY);
    }
    return (struct eviction){job_at(&fsm->jobs, slot)->finished_ms + min_age_ms, slot};
}

static uint32_t oldest_completed(const struct fsm *fsm)
{
    const struct timer *queue = timer_heap_first(&fsm->eviction);
    if (queue == NULL) return SLOT_NONE;
    return queue_side_at(&fsm->queues, queue->slot)->in_state[KTH_JOB_COMPLETED].first;
}

struct eviction retention_next_eviction(const struct fsm *fsm)
{
    enum usage state = usage_of_state(fsm);
    enum usage payloads = usage_of_payloads(fsm);
    if (!fsm_has(fsm, FEATURE_PAYLOAD_EVICTION)) {
        state = higher(state, payloads);
        payloads = USAGE_LOW;
    }
    const struct eviction any = eviction_of(fsm, oldest_completed(fsm), state);
    const struct eviction large = eviction_of(fsm, payload_usage_oldest(&fsm->payloads), payloads);
    return large.due_ms < any.due_ms ? large : any;
}
