/* usage.c - What counts toward the limits, and what fills them. */
#include "raft_fsm/state/retention/classes.h"
#include "raft_fsm/state/retention/eviction.h"

/* Returns how much of @measure eviction can free. */
static uint64_t evictable(const struct fsm *fsm, enum usage_measure measure)
{
    uint64_t sum = 0;
    for (unsigned tier = 0; eviction_tier(fsm, tier) <= TIER_PINNED; tier++) {
        sum += fsm->finished[measure][tier];
    }
    return fsm_has(fsm, FEATURE_RETENTION_CLASSES) ? sum : 0;
}

uint64_t fsm_exempt_bytes(const struct fsm *fsm, enum usage_measure measure, uint64_t limit)
{
    if (!fsm_has(fsm, FEATURE_RETENTION_CLASSES)) return 0;
    uint64_t bytes = evictable(fsm, measure) + fsm->used[measure][USAGE_IDS];
    if (fsm_has(fsm, FEATURE_KEPT_KEYS)) bytes += fsm->finished[measure][TIER_KEYS];
    return bytes < limit / 8 ? bytes : limit / 8;
}

static uint64_t without_workers(const struct fsm *fsm, uint64_t bytes)
{
    if (fsm->worker_bytes == 0) return bytes;
    uint64_t most = fsm_worker_bytes_max(fsm);
    uint64_t exempt = fsm->worker_bytes < most ? fsm->worker_bytes : most;
    return bytes > exempt ? bytes - exempt : 0;
}

uint64_t fsm_counted_bytes(const struct fsm *fsm)
{
    return without_workers(fsm, fsm->state_bytes -
                                    fsm_exempt_bytes(fsm, USAGE_STATE_BYTES, fsm_state_max(fsm)));
}

uint64_t fsm_work_bytes(const struct fsm *fsm)
{
    uint64_t rest = without_workers(fsm, fsm->state_bytes - evictable(fsm, USAGE_STATE_BYTES));
    uint64_t counted = fsm_counted_bytes(fsm);
    return rest < counted ? rest : counted;
}

/* The inputs of dead letters are reported as history, because they must not raise an alert. */
static const enum usage_kind reported_as[TIER_COUNT] = {
    [TIER_HISTORY] = USAGE_HISTORY,
    [TIER_CANCELLED] = USAGE_CANCELLED,
    [TIER_BATCHES] = USAGE_FINISHED_BATCHES,
    [TIER_DEAD_INPUTS] = USAGE_HISTORY,
    [TIER_PINNED] = USAGE_PINNED,
    [TIER_KEYS] = USAGE_PINNED,
    [TIER_WORK] = USAGE_DEAD,
};

struct usage fsm_usage(const struct fsm *fsm)
{
    const uint64_t totals[] = {fsm->state_bytes, fsm_payload_bytes(fsm), fsm->jobs.records.used};
    struct usage usage = {
        .limit = {fsm_state_max(fsm), fsm->core.payload_max_bytes, fsm->options.jobs_max},
        .evicted = fsm->core.evicted,
    };
    memcpy(usage.used, fsm->used, sizeof(usage.used));
    usage.used[USAGE_STATE_BYTES][USAGE_IDS] += fsm->jobs_gone * JOB_FIXED_COST;
    usage.used[USAGE_JOBS][USAGE_IDS] = fsm->jobs_gone;
    for (unsigned measure = 0; measure < USAGE_MEASURE_COUNT; measure++) {
        for (unsigned tier = 0; tier < TIER_COUNT; tier++) {
            usage.used[measure][reported_as[tier]] += fsm->finished[measure][tier];
        }
        uint64_t sum = 0;
        for (unsigned kind = 0; kind < USAGE_KIND_COUNT; kind++) {
            sum += usage.used[measure][kind];
        }
        if (sum < totals[measure]) usage.used[measure][USAGE_UNFINISHED] = totals[measure] - sum;
    }
    return usage;
}

/* Returns what remains once eviction has removed all that goes before the pinned jobs. Finished
 * batches keep @batch_share. */
static uint64_t needed(const struct fsm *fsm, const struct limit_usage *limit, uint64_t batch_share)
{
    uint64_t sum = 0;
    bool has_classes = fsm_has(fsm, FEATURE_RETENTION_CLASSES);
    if (!fsm_has(fsm, FEATURE_SHORT_RETENTION)) return limit->used;
    for (unsigned kind = has_classes ? USAGE_PINNED : USAGE_CANCELLED; kind < USAGE_KIND_COUNT;
         kind++) {
        sum += limit->kinds[kind];
    }
    uint64_t batches = limit->kinds[USAGE_FINISHED_BATCHES];
    if (has_classes) sum += batches < batch_share ? batches : batch_share;
    return sum < limit->used ? sum : limit->used; /* Jobs can share a payload. */
}

/* Returns the usage of the disks by the state or by the payloads, whichever needs the larger share.
 * The maximum is scaled so that pinned jobs are given up at 75%, as they are for the other limits. */
static struct limit_usage disk_usage(const struct fsm *fsm, const struct usage_report *report)
{
    const uint64_t capacities[] = {fsm->core.disk.state_bytes, fsm->core.disk.payload_bytes};
    struct limit_usage tightest = {.max = 0};
    if (!fsm_has(fsm, FEATURE_RETENTION_CLASSES)) return tightest;
    for (enum usage_measure measure = 0; measure <= USAGE_PAYLOAD_BYTES; measure++) {
        struct limit_usage limit = report->limits[measure];
        uint64_t capacity = capacities[measure];
        if (capacity == 0) continue;
        /* The target drops as the usage grows, so the warning must anticipate the lower one. */
        uint64_t peak = limit.used > capacity / 2 ? limit.used : capacity / 2;
        limit.max = eviction_disk_target(fsm, measure, capacity, peak) / 3 * 4 + 1;
        limit.needed = needed(fsm, &limit, capacity / 16);
        if (tightest.max == 0 ||
            limit.needed * 1000 / limit.max > tightest.needed * 1000 / tightest.max) {
            tightest = limit;
        }
    }
    return tightest;
}

struct usage_report fsm_usage_report(const struct fsm *fsm)
{
    const struct usage usage = fsm_usage(fsm);
    uint64_t batches = fsm->batches.records.used;
    uint64_t queues = queue_table_count(&fsm->queues);
    struct usage_report report = {
        .limits = {{.used = fsm->state_bytes},
                   {.used = fsm_payload_bytes(fsm)},
                   {.used = fsm->jobs.records.used}},
        .counts_evictions = fsm_has(fsm, FEATURE_RETENTION_CLASSES),
        .evicted = usage.evicted,
    };
    report.limits[USAGE_LIMIT_BATCHES] = (struct limit_usage){
        .max = fsm->options.batches_max,
        .used = batches,
        .kinds = {[USAGE_FINISHED_BATCHES] = fsm->ended.count,
                  [USAGE_BATCHES] = batches - fsm->ended.count},
    };
    report.limits[USAGE_LIMIT_QUEUES] = (struct limit_usage){
        .max = KTH_QUEUES_MAX, .used = queues, .kinds = {[USAGE_QUEUES] = queues}};
    for (unsigned i = 0; i < USAGE_LIMIT_DISK; i++) {
        struct limit_usage *limit = &report.limits[i];
        if (i < USAGE_MEASURE_COUNT) {
            limit->max = usage.limit[i];
            memcpy(limit->kinds, usage.used[i], sizeof(limit->kinds));
        }
        limit->needed = needed(fsm, limit, i == USAGE_STATE_BYTES ? limit->max / 16 : 0);
    }
    report.limits[USAGE_LIMIT_DISK] = disk_usage(fsm, &report);
    return report;
}

#define LIMIT_ERROR(limit, cause, remedy) limit " is reached, mostly by " cause ": " remedy
#define SIZE_ERROR(limit, cause, remedy)  (LIMIT_ERROR(limit, cause, remedy) ", or raise the limit")

/* The library's public struct for a job's outcome holds an error of this size. */
#define X(name, key, description, remedy) \
    static_assert(sizeof SIZE_ERROR("payload_max", description, remedy) <= 128, "too long");
USAGE_KINDS(X)
#undef X

const char *fsm_limit_error(const struct fsm *fsm, enum usage_measure measure)
{
    static const char *const errors[USAGE_KIND_COUNT][USAGE_MEASURE_COUNT] = {
#define X(name, key, description, remedy)                                                          \
    {SIZE_ERROR("state_max", description, remedy), SIZE_ERROR("payload_max", description, remedy), \
     (LIMIT_ERROR("the limit on jobs (jobs_max)", description, remedy))},
        USAGE_KINDS(X)
#undef X
    };
    const struct usage usage = fsm_usage(fsm);
    return errors[usage_largest(usage.used[measure])][measure];
}
