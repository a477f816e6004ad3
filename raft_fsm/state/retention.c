#include "raft_fsm/state/retention.h"

struct keep {
    uint64_t ms;
    uint32_t count; /* 0 for no limit. */
};

static struct keep keep_of(const struct fsm *fsm, uint32_t slot, uint8_t state)
{
    const struct kth_queue_settings *settings = &queue_at(&fsm->queues, slot)->settings;
    struct keep keep = {settings->completed_ms, settings->completed_count};
    if (state == KTH_JOB_CANCELLED) {
        keep = (struct keep){settings->cancelled_ms, settings->cancelled_count};
    } else if (state == KTH_JOB_DISCARDED) {
        keep = (struct keep){settings->discarded_ms, settings->discarded_count};
    }
    if (keep.ms == 0) keep.ms = fsm->options.retention_ms;
    return keep;
}

uint64_t retention_due(const struct fsm *fsm, uint32_t slot, uint8_t *state_out)
{
    static const uint8_t states[] = {KTH_JOB_COMPLETED, KTH_JOB_CANCELLED, KTH_JOB_DISCARDED};
    const struct queue_side *side = queue_side_at(&fsm->queues, slot);
    uint64_t due = UINT64_MAX;
    for (uint32_t i = 0; i < 3; i++) {
        uint32_t first = side->in_state[states[i]].first;
        if (first == SLOT_NONE) continue;
        struct keep keep = keep_of(fsm, slot, states[i]);
        uint64_t at = job_at(&fsm->jobs, first)->finished_ms + keep.ms;
        if (keep.count != 0 && side->counts[states[i]] > keep.count) at = 0;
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
    uint64_t spare_since = retention_oldest_completed(fsm, slot);
    if (due != side->retention_due) timer_heap_set(&fsm->keeps, slot, due);
    if (spare_since != side->spare_since) timer_heap_set(&fsm->spare, slot, spare_since);
    side->retention_due = due;
    side->spare_since = spare_since;
}

/* Returns half of @whole, or three quarters if the flag is set. */
static uint64_t share(uint64_t whole, bool most)
{
    uint64_t half = whole / 2;
    return most ? half + half / 2 : half;
}

/* Returns true if the job count or the state size exceeds that fraction of its limit. Tombstones do
 * not count as jobs here, because evicting jobs would only create more tombstones. */
static bool is_crowded(const struct fsm *fsm, bool most)
{
    uint64_t jobs = fsm->jobs.records.used - fsm->jobs_gone;
    return jobs > share(fsm->options.jobs_max, most) ||
           fsm->state_bytes > share(fsm_state_max(fsm), most);
}

bool retention_memory_is_low(const struct fsm *fsm)
{
    return is_crowded(fsm, true);
}

uint64_t retention_eviction_due(const struct fsm *fsm)
{
    uint64_t since = timer_heap_due(&fsm->spare);
    uint64_t stays = fsm->options.dedup_window_ms;
    if (since == UINT64_MAX || !is_crowded(fsm, false)) return UINT64_MAX;
    if (fsm_has(fsm, FEATURE_SHORT_RETENTION)) {
        uint64_t least =
            retention_memory_is_low(fsm) ? KTH_COMPLETED_MS_LOW_MEMORY : KTH_COMPLETED_MS_MIN;
        if (stays > least) stays = least;
    }
    return since + stays;
}
