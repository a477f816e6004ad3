#include "raft_fsm/state/retention/eviction.h"

#include "raft_fsm/state/retention.h"
#include "raft_fsm/state/retention/classes.h"
#include "raft_fsm/state/retention/finished_jobs.h"

#define NO_EVICTION ((struct eviction){.due_ms = UINT64_MAX})

/* --- What each limit demands --- */

struct pressure {
    unsigned tiers; /* One bit for each enum tier that must shrink. */
    bool is_high;   /* Results last for only a second instead of a minute. */
    bool is_urgent; /* A new record needs the space, so the same applies to cancelled jobs. */
};

struct pressures {
    struct pressure any;      /* Any record relieves these limits. */
    struct pressure payloads; /* Only a job with a payload does. */
};

/* Returns how much of @measure is evicted with @tier. */
static uint64_t size_of(const struct fsm *fsm, enum usage_measure measure, enum tier tier)
{
    const uint64_t *by_tier = fsm->finished[measure];
    return by_tier[tier] + (tier == eviction_tier(fsm, TIER_KEYS) ? by_tier[TIER_KEYS] : 0);
}

/* Returns the tiers that must shrink for the usage to fall to @target. Finished batches and pinned
 * jobs each keep a @share. */
static unsigned tiers_above(const struct fsm *fsm, enum usage_measure measure, uint64_t target,
                            uint64_t share)
{
    unsigned tiers = 1u << TIER_HISTORY;
    for (unsigned tier = 0; tier <= TIER_PINNED && eviction_used(fsm, measure) > target; tier++) {
        uint64_t kept = tier == TIER_BATCHES || tier == TIER_PINNED ? share : 0;
        uint64_t size = size_of(fsm, measure, tier);
        if (size <= kept) continue;
        tiers |= 1u << tier;
        target += size - kept;
    }
    return tiers;
}

/* Returns the tiers that are spared because they take at most @share. Otherwise, the pins of one
 * queue would cost the other queues all their results and cancelled jobs. History and the inputs of
 * dead letters lose their shares if the limit @is_near, but a cancelled job may be work that a user
 * is about to retry. */
static unsigned spared(const struct fsm *fsm, enum usage_measure measure, uint64_t share,
                       bool is_near)
{
    if (!fsm_has(fsm, FEATURE_RETENTION_CLASSES)) return 0;
    const uint64_t *by_tier = fsm->finished[measure];
    return (!is_near && by_tier[TIER_HISTORY] <= share ? 1u << TIER_HISTORY : 0) |
           (!is_near && by_tier[TIER_DEAD_INPUTS] <= share ? 1u << TIER_DEAD_INPUTS : 0) |
           (by_tier[TIER_CANCELLED] <= share ? 1u << TIER_CANCELLED : 0);
}

/* Adds what a configured @limit demands. */
static inline void add_limit(struct pressure *pressure, const struct fsm *fsm,
                             enum usage_measure measure, uint64_t limit)
{
    uint64_t used = eviction_used(fsm, measure);
    uint64_t share = limit / 16;
    if (limit == 0 || used <= limit / 2) return;
    const uint64_t *by_tier = fsm->finished[measure];
    unsigned tiers = tiers_above(fsm, measure, eviction_target(limit), share);
    bool is_near = used > limit - share;
    pressure->tiers |= tiers & ~spared(fsm, measure, share, is_near);
    uint64_t kept = by_tier[TIER_DEAD_INPUTS] + by_tier[TIER_PINNED] + by_tier[TIER_KEYS];
    if (is_near || used > eviction_target(limit) + kept) pressure->is_high = true;
}

/* Everything yields at half of the capacity, because only the next snapshot frees the space, and a
 * disk cannot be exceeded. Payloads beyond half of payload_max yield a little sooner, which leaves
 * space for a backup of them. */
uint64_t eviction_disk_target(const struct fsm *fsm, enum usage_measure measure, uint64_t capacity,
                              uint64_t used)
{
    bool is_sooner = measure == USAGE_PAYLOAD_BYTES && used > fsm->core.payload_max_bytes / 2 &&
                     fsm_has(fsm, FEATURE_RETENTION_CLASSES);
    return capacity / 2 - (is_sooner ? capacity / 16 : 0);
}

/* Adds what a disk of this @capacity demands. */
static inline void add_disk(struct pressure *pressure, const struct fsm *fsm,
                            enum usage_measure measure, uint64_t capacity)
{
    if (capacity == 0) return;
    uint64_t used = eviction_used(fsm, measure);
    uint64_t target = eviction_disk_target(fsm, measure, capacity, used);
    if (used <= target) return;
    bool is_high = used > capacity / 2 + capacity / 4;
    unsigned tiers = tiers_above(fsm, measure, target, is_high ? 0 : capacity / 16);
    pressure->tiers |= tiers & ~spared(fsm, measure, capacity / 64, is_high);
    if (is_high) pressure->is_high = true;
}

static struct pressures pressures_of(const struct fsm *fsm)
{
    struct pressures all = {{0}, {0}};
    struct pressure *payloads = fsm_has(fsm, FEATURE_PAYLOAD_EVICTION) ? &all.payloads : &all.any;
    add_limit(&all.any, fsm, USAGE_JOBS, fsm->options.jobs_max);
    add_limit(&all.any, fsm, USAGE_STATE_BYTES, fsm_state_max(fsm));
    add_disk(&all.any, fsm, USAGE_STATE_BYTES, fsm->core.disk.state_bytes);
    add_limit(payloads, fsm, USAGE_PAYLOAD_BYTES, fsm->core.payload_max_bytes);
    add_disk(payloads, fsm, USAGE_PAYLOAD_BYTES, fsm->core.disk.payload_bytes);
    return all;
}

bool retention_capacity_is_low(const struct fsm *fsm)
{
    const struct pressures all = pressures_of(fsm);
    return all.any.is_high || all.payloads.is_high;
}

/* --- The record that goes first --- */

/* Returns how long a finished record stays at least, which lets a waiting client read it. */
static uint64_t min_age_ms(const struct fsm *fsm, bool is_high)
{
    uint64_t window_ms = fsm->options.dedup_window_ms;
    uint64_t age_ms = is_high ? KTH_COMPLETED_MS_LOW_MEMORY : KTH_COMPLETED_MS_MIN;
    return fsm_has(fsm, FEATURE_SHORT_RETENTION) && age_ms < window_ms ? age_ms : window_ms;
}

static struct eviction oldest_batch(const struct fsm *fsm, const struct timer_heap *heap,
                                    uint64_t age_ms)
{
    const struct timer *first = timer_heap_first(heap);
    if (first == NULL) return NO_EVICTION;
    return (struct eviction){.due_ms = batch_at(&fsm->batches, first->slot)->ended_ms + age_ms,
                             .slot = first->slot,
                             .tier = TIER_BATCHES};
}

static struct eviction oldest(const struct fsm *fsm, enum tier tier, struct pressure pressure,
                              bool needs_payload)
{
    if ((pressure.tiers >> tier & 1) == 0) return NO_EVICTION;
    uint64_t age_ms = min_age_ms(fsm, pressure.is_high);
    if (tier == TIER_CANCELLED && !pressure.is_urgent) age_ms = fsm->options.dedup_window_ms;
    if (tier == TIER_BATCHES) return oldest_batch(fsm, &fsm->ended, age_ms);
    uint32_t slot = finished_jobs_oldest(fsm, tier, needs_payload);
    if (slot == SLOT_NONE) return NO_EVICTION;
    return (struct eviction){
        .due_ms = job_at(&fsm->jobs, slot)->finished_ms + age_ms, .slot = slot, .tier = tier};
}

static struct eviction sooner(struct eviction a, struct eviction b)
{
    return b.due_ms < a.due_ms ? b : a;
}

/* Returns the eviction of the first tier that has one due, or else the eviction that is due next. */
static struct eviction choose(const struct fsm *fsm, struct pressures all)
{
    struct eviction next = NO_EVICTION;
    if ((all.any.tiers | all.payloads.tiers) == 0) return next;
    bool has_classes = fsm_has(fsm, FEATURE_RETENTION_CLASSES);
    /* A list of cancelled jobs mixes all classes, so it is sorted out before anything is evicted. */
    uint32_t slot = has_classes ? finished_jobs_unpassed(fsm, KTH_JOB_CANCELLED) : SLOT_NONE;
    if (slot != SLOT_NONE) {
        next.due_ms = job_at(&fsm->jobs, slot)->finished_ms + min_age_ms(fsm, true);
        next.slot = slot;
        next.only_classifies = true;
    }
    enum tier last = has_classes ? TIER_PINNED : TIER_HISTORY;
    for (enum tier tier = 0; tier <= last && next.due_ms > fsm->core.wall_ms; tier++) {
        next = sooner(next, oldest(fsm, tier, all.any, false));
        next = sooner(next, oldest(fsm, tier, all.payloads, true));
    }
    return next;
}

struct eviction eviction_next(const struct fsm *fsm)
{
    return choose(fsm, pressures_of(fsm));
}

struct eviction eviction_last_batch(const struct fsm *fsm)
{
    const struct eviction next = oldest_batch(fsm, &fsm->ended, min_age_ms(fsm, true));
    if (next.due_ms <= fsm->core.wall_ms) return next;
    /* A callback job that no worker runs must not block new batches forever. */
    return oldest_batch(fsm, &fsm->ended_pinned, fsm->options.retention_ms);
}

struct eviction eviction_failed_batch(const struct fsm *fsm)
{
    return oldest_batch(fsm, &fsm->ended_work, min_age_ms(fsm, true));
}

static unsigned tiers_above_share(const struct fsm *fsm, enum usage_measure measure, uint64_t limit)
{
    return tiers_above(fsm, measure, 0, limit / 16) & ~spared(fsm, measure, limit / 16, true);
}

struct eviction eviction_urgent(const struct fsm *fsm, size_t size)
{
    const struct pressure urgent = {.is_high = true, .is_urgent = true};
    struct pressures all = {urgent, urgent};
    if (eviction_lacks_slots(fsm)) all.any.tiers = tiers_above(fsm, USAGE_JOBS, 0, 0);
    if (eviction_lacks_memory(fsm, size)) {
        all.any.tiers |= tiers_above_share(fsm, USAGE_STATE_BYTES, fsm_state_max(fsm));
    }
    if (eviction_lacks_payload_space(fsm, size)) {
        all.payloads.tiers =
            tiers_above_share(fsm, USAGE_PAYLOAD_BYTES, fsm->core.payload_max_bytes);
    }
    const struct eviction next = choose(fsm, all);
    if (next.due_ms <= fsm->core.wall_ms) return next;
    /* Batches hold idempotency keys, so they give up their share only if that avoids a rejection. */
    uint64_t limit = fsm_state_max(fsm);
    uint64_t cost = size + JOB_FIXED_COST + QUEUE_COST;
    bool helps = fsm_counted_bytes(fsm) + cost > limit && fsm_work_bytes(fsm) + cost <= limit;
    return helps ? eviction_last_batch(fsm) : next;
}
