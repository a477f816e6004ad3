/* key_limit.c - Admission control for jobs with a timed key.
 *
 * No eviction drops a live timed key, so the cluster rejects new jobs that have one before the keys
 * leave no capacity for other work. */
#include "raft_fsm/command/job_label.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/job/job_errors.h"
#include "raft_fsm/state/retention.h"
#include "raft_fsm/state/retention/classes.h"
#include "raft_fsm/state/retention/eviction.h"

#define PERCENT_MAX (100u * KEYS_FULL_PERCENT)

#define RUN_COST 120u /* What the history of one successful attempt adds to the state size. */

#define DROPPED_RESULT "{\"kathikon_dropped_result\":\"timed unique keys fill the cluster\"}"

/* A relay recognizes these errors by their first words. */
#define KEYS_ERROR(limit, remedy) \
    "timed unique keys fill their share of " limit ": shorten the keys' periods, or " remedy

struct key_limit {
    enum usage_measure measure;
    bool is_disk;
    const char *error;
};

static const struct key_limit limits[] = {
    {USAGE_JOBS, false, KEYS_ERROR("jobs_max", "delete their jobs")},
    {USAGE_STATE_BYTES, false, KEYS_ERROR("state_max", "raise the limit")},
    {USAGE_STATE_BYTES, true, KEYS_ERROR("the disks", "add disk space")},
    {USAGE_PAYLOAD_BYTES, false, KEYS_ERROR("payload_max", "raise the limit")},
    {USAGE_PAYLOAD_BYTES, true, KEYS_ERROR("the disks", "add disk space")},
};

#define LIMIT_COUNT (sizeof(limits) / sizeof(limits[0]))

void key_limit_add(const struct fsm *fsm, const struct job *job, int sign,
                   uint64_t sums[USAGE_MEASURE_COUNT])
{
    struct job_unique unique;
    if (job->state >= KTH_JOB_COMPLETED || !job_unique_find(job_payload(job).options, &unique) ||
        unique.span_ms <= fsm->options.dedup_window_ms) {
        return;
    }
    sums[USAGE_STATE_BYTES] +=
        (uint64_t)sign * (JOB_FIXED_COST + blob_cost(job->payload) + RUN_COST);
    sums[USAGE_PAYLOAD_BYTES] += (uint64_t)sign * job_stored_bytes(job);
    sums[USAGE_JOBS] += (uint64_t)sign;
}

/* Returns the size of @limit, or 0 if the cluster has no such limit. */
static uint64_t size_of(const struct fsm *fsm, const struct key_limit *limit)
{
    if (limit->measure == USAGE_JOBS) return fsm->options.jobs_max;
    if (limit->measure == USAGE_STATE_BYTES) {
        return limit->is_disk ? fsm->core.disk.state_bytes : fsm_state_max(fsm);
    }
    return limit->is_disk ? fsm->core.disk.payload_bytes : fsm->core.payload_max_bytes;
}

/* Returns @part in percent of @whole, rounded up. */
static uint64_t percent(uint64_t part, uint64_t whole)
{
    if (part == 0) return 0;
    if (whole <= part / 100) return PERCENT_MAX;
    return (part * 100 - 1) / whole + 1;
}

/* Returns the usage above which @limit, of this @size, evicts pinned jobs. */
static uint64_t target_of(const struct fsm *fsm, const struct key_limit *limit, uint64_t size)
{
    uint64_t used = eviction_used(fsm, limit->measure);
    return limit->is_disk ? eviction_disk_target(fsm, limit->measure, size, used)
                          : eviction_target(size);
}

/* Returns how much of their capacity under @limit the keys take, in percent. */
static uint64_t keys_percent(const struct fsm *fsm, const struct key_limit *limit)
{
    const uint64_t *by_tier = fsm->finished[limit->measure];
    uint64_t size = size_of(fsm, limit);
    if (size == 0) return 0;
    uint64_t share = size / 16;
    uint64_t used = eviction_used(fsm, limit->measure);
    uint64_t target = target_of(fsm, limit, size);
    uint64_t yields = by_tier[TIER_HISTORY] + by_tier[TIER_CANCELLED] + by_tier[TIER_DEAD_INPUTS] +
                      (by_tier[TIER_BATCHES] > share ? by_tier[TIER_BATCHES] - share : 0);
    /* A backlog of other jobs must leave the keys their share. */
    uint64_t of_cluster = percent(used > yields ? used - yields : 0, target);
    uint64_t of_share = percent(by_tier[TIER_KEYS], share);
    uint64_t finished = of_cluster < of_share ? of_cluster : of_share;
    /* A backlog of jobs with timed keys frees nothing when it is processed. */
    uint64_t all = percent(by_tier[TIER_KEYS] + fsm->unfinished_keys[limit->measure], target);
    return finished > all ? finished : all;
}

uint64_t fsm_keys_percent(const struct fsm *fsm)
{
    uint64_t most = 0;
    for (size_t i = 0; i < LIMIT_COUNT && fsm_has(fsm, FEATURE_KEPT_KEYS); i++) {
        uint64_t taken = keys_percent(fsm, &limits[i]);
        if (taken > most) most = taken;
    }
    return most;
}

enum kth_status key_limit_check(const struct fsm *fsm, const struct job_spec *spec,
                                const char **why)
{
    struct job_unique unique;
    if (!job_unique_find(spec->options, &unique) || unique.until != KTH_UNIQUE_SPAN ||
        !fsm_has(fsm, FEATURE_KEPT_KEYS) || job_options_are_message(spec->options)) {
        return KTH_OK;
    }
    bool has_payload = spec->args.size >= PAYLOAD_BYTES_MIN;
    for (size_t i = 0; i < LIMIT_COUNT; i++) {
        if (limits[i].measure == USAGE_PAYLOAD_BYTES && !has_payload) continue;
        if (keys_percent(fsm, &limits[i]) <= KEYS_FULL_PERCENT) continue;
        *why = limits[i].error;
        return KTH_ERR_LIMIT; /* Unlike KTH_ERR_MEMORY, this does not stop a relay. */
    }
    return KTH_OK;
}

bool key_limit_is_exceeded(const struct fsm *fsm, const struct job *job, size_t result_size)
{
    if ((job->flags & JOB_FLAG_KEY) == 0 || !fsm_has(fsm, FEATURE_KEPT_KEYS) ||
        job_options_are_message(job_payload(job).options) ||
        job_pin_end_ms(fsm, job, JOB_CLASS_KEY) <= fsm->core.wall_ms) {
        return false;
    }
    uint64_t keys = fsm->finished[USAGE_STATE_BYTES][TIER_KEYS] +
                    fsm->unfinished_keys[USAGE_STATE_BYTES] + result_size + blob_cost(job->errors) +
                    blob_cost(job->history);
    for (size_t i = 0; i < LIMIT_COUNT; i++) {
        uint64_t size = size_of(fsm, &limits[i]);
        if (limits[i].measure != USAGE_STATE_BYTES || size == 0) continue;
        uint64_t target = target_of(fsm, &limits[i], size);
        if (keys > target + target / 6) return true; /* Seven eighths of state_max. */
    }
    return false;
}

struct slice key_limit_shed(struct fsm *fsm, struct job *job, struct slice result)
{
    const struct slice marker = slice_text(DROPPED_RESULT);
    uint64_t dropped = (uint64_t)job->errors_dropped + job->error_count;
    fsm->worker_bytes -= job_errors_worker_bytes(job);
    blob_free(&fsm->cow, job->errors);
    blob_free(&fsm->cow, job->history);
    job->errors = NULL;
    job->history = NULL;
    job->error_count = 0;
    job->errors_dropped = dropped < UINT32_MAX ? (uint32_t)dropped : UINT32_MAX;
    return result.size > marker.size ? marker : result;
}
