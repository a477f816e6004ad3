#include "raft_fsm/state/state.h"

#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

/* A node without a snapshot replays the log with these values, so they must never change. */
void fsm_options_init(struct fsm_options *options)
{
    *options = (struct fsm_options){
        .jobs_max = 20u * 1000 * 1000,
        .state_bytes_max = 16ull * 1024 * 1024 * 1024,
        .retention_ms = KTH_RETENTION_MS,
        .dedup_window_ms = KTH_DEDUP_WINDOW_MS,
        .tick_work_max = KTH_TICK_WORK_MAX,
        .events_max = KTH_EVENTS_MAX,
        .level_max = FSM_LEVEL,
        .queues_kept = KTH_QUEUES_KEPT,
        .queue_idle_ms = KTH_QUEUE_IDLE_MS,
        .batches_max = KTH_BATCHES_MAX,
        .sessions_max = KTH_SESSIONS_MAX,
    };
}

void fsm_options_bound(struct fsm_options *options)
{
    if (options->retention_ms > KTH_TIME_MS_MAX) options->retention_ms = KTH_TIME_MS_MAX;
    if (options->dedup_window_ms > KTH_TIME_MS_MAX) options->dedup_window_ms = KTH_TIME_MS_MAX;
    if (options->tick_work_max == 0) options->tick_work_max = 1;
    if (options->events_max == 0) options->events_max = 1;
    if (options->level_max == 0) options->level_max = FSM_LEVEL;
    if (options->queues_kept == 0) options->queues_kept = KTH_QUEUES_KEPT;
    if (options->queue_idle_ms == 0) options->queue_idle_ms = KTH_QUEUE_IDLE_MS;
    if (options->sessions_max == 0) options->sessions_max = KTH_SESSIONS_MAX;
    if (options->batches_max == 0) options->batches_max = KTH_BATCHES_MAX;
    if (options->events_max > KTH_EVENTS_MAX) options->events_max = KTH_EVENTS_MAX;
    if (options->jobs_max > SLOT_NONE - 2) options->jobs_max = SLOT_NONE - 2;
}

static void init_retention(struct fsm *fsm)
{
    const struct chunks *queues = &fsm->queues.side;
    timer_heap_init(&fsm->retention, queues, offsetof(struct queue_side, retention_place));
    timer_heap_init(&fsm->eviction[0], queues,
                    offsetof(struct queue_side, cursors[0].eviction_place));
    timer_heap_init(&fsm->eviction[1], queues,
                    offsetof(struct queue_side, cursors[1].eviction_place));
    timer_heap_init(&fsm->pin_ends, &fsm->jobs.side, offsetof(struct job_side, pin_place));
    uint32_t place = offsetof(struct batch_side, timer_place);
    timer_heap_init(&fsm->ended, &fsm->batches.side, place);
    timer_heap_init(&fsm->ended_work, &fsm->batches.side, place);
    timer_heap_init(&fsm->ended_pinned, &fsm->batches.side, place);
    place = offsetof(struct job_side, timer_place);
    for (unsigned tier = 0; tier <= TIER_KEYS; tier++) {
        timer_heap_init(&fsm->classified[tier][false], &fsm->jobs.side, place);
        timer_heap_init(&fsm->classified[tier][true], &fsm->jobs.side, place);
    }
}

struct fsm *fsm_state_new(const struct fsm_options *options)
{
    struct fsm *fsm = calloc(1, sizeof(*fsm));
    if (fsm == NULL) return NULL;
    if (options != NULL) {
        fsm->options = *options;
    } else {
        fsm_options_init(&fsm->options);
    }
    fsm_options_bound(&fsm->options);
    fsm->core.level = 1;
    cow_init(&fsm->cow);
    job_table_init(&fsm->jobs, &fsm->cow);
    queue_table_init(&fsm->queues, &fsm->cow);
    session_table_init(&fsm->sessions, &fsm->cow);
    task_list_table_init(&fsm->task_lists, &fsm->cow);
    backlog_table_init(&fsm->backlogs);
    schedule_table_init(&fsm->schedules, &fsm->cow);
    batch_table_init(&fsm->batches, &fsm->cow);
    dependency_table_init(&fsm->dependencies);
    event_ring_init(&fsm->events, &fsm->cow, fsm->options.events_max);
    tombstone_table_init(&fsm->tombstones, &fsm->cow);
    user_table_init(&fsm->users, &fsm->cow);
    group_table_init(&fsm->groups, &fsm->cow);
    pin_table_init(&fsm->pins);
    payload_usage_init(&fsm->payloads, &fsm->jobs);
    fsm->group_left = SLOT_NONE;

    uint32_t place = offsetof(struct job_side, timer_place);
    timer_heap_init(&fsm->due, &fsm->jobs.side, place);
    timer_heap_init(&fsm->gone_timers, &fsm->jobs.side, place);
    timer_heap_init(&fsm->leases, &fsm->jobs.side, place);
    timer_heap_init(&fsm->lifetimes, &fsm->sessions.side,
                    offsetof(struct session_side, timer_place));
    timer_heap_init(&fsm->converted, &fsm->jobs.side, offsetof(struct job_side, converted_place));
    init_retention(fsm);
    timer_heap_init(&fsm->idle, &fsm->queues.side, offsetof(struct queue_side, idle_place));
    timer_heap_init(&fsm->deleted, &fsm->queues.side, offsetof(struct queue_side, deleted_place));
    timer_heap_init(&fsm->messages, &fsm->queues.side,
                    offsetof(struct queue_side, messages.timer_place));
    timer_heap_init(&fsm->rates, &fsm->queues.side, offsetof(struct queue_side, rate_place));
    timer_heap_init(&fsm->calendar, &fsm->schedules.side,
                    offsetof(struct schedule_side, timer_place));
    timer_heap_init(&fsm->group_timers, &fsm->groups.side,
                    offsetof(struct group_side, timer_place));
    slot_list_init(&fsm->woken);
    slot_list_init(&fsm->dead);
    buffer_init(&fsm->discard, 1);
    fsm->steps = &fsm->steps_taken;
    fsm->found = &fsm->found_worst;
    return fsm;
}

void fsm_state_free(struct fsm *fsm)
{
    if (fsm == NULL) return;
    timer_heap_release(&fsm->due);
    timer_heap_release(&fsm->converted);
    timer_heap_release(&fsm->gone_timers);
    timer_heap_release(&fsm->leases);
    timer_heap_release(&fsm->lifetimes);
    timer_heap_release(&fsm->retention);
    timer_heap_release(&fsm->eviction[0]);
    timer_heap_release(&fsm->eviction[1]);
    timer_heap_release(&fsm->pin_ends);
    timer_heap_release(&fsm->ended_work);
    timer_heap_release(&fsm->ended_pinned);
    for (unsigned tier = 0; tier <= TIER_KEYS; tier++) {
        timer_heap_release(&fsm->classified[tier][false]);
        timer_heap_release(&fsm->classified[tier][true]);
    }
    timer_heap_release(&fsm->idle);
    timer_heap_release(&fsm->messages);
    timer_heap_release(&fsm->rates);
    timer_heap_release(&fsm->calendar);
    timer_heap_release(&fsm->ended);
    timer_heap_release(&fsm->group_timers);
    timer_heap_release(&fsm->deleted);
    pin_table_release(&fsm->pins);
    payload_usage_release(&fsm->payloads);
    group_table_release(&fsm->groups, &fsm->cow);
    user_table_release(&fsm->users);
    tombstone_table_release(&fsm->tombstones);
    event_ring_release(&fsm->events);
    dependency_table_release(&fsm->dependencies);
    batch_table_release(&fsm->batches, &fsm->cow);
    schedule_table_release(&fsm->schedules, &fsm->cow);
    session_table_release(&fsm->sessions);
    task_list_table_release(&fsm->task_lists, &fsm->cow);
    backlog_table_release(&fsm->backlogs);
    queue_table_release(&fsm->queues, &fsm->cow);
    job_table_release(&fsm->jobs, &fsm->cow);
    cow_release(&fsm->cow);
    buffer_release(&fsm->discard);
    free(fsm);
}

uint64_t fsm_state_digest(const struct fsm *fsm)
{
    const uint64_t sums[7] = {
        fsm->hash_sum,
        fsm->jobs.records.used,
        fsm->queues.records.used,
        fsm->sessions.records.used,
        fsm->schedules.records.used,
        fsm->batches.records.used,
        fsm->events.records.used,
    };
    uint64_t core = XXH3_64bits(&fsm->core, CORE_WORDS * 8);
    return word_hash_added(XXH3_64bits_withSeed(sums, sizeof(sums), core), &fsm->core,
                           CORE_WORDS * 8, sizeof(fsm->core));
}

/* Returns true if the job waits for a claim or for its dependencies, so only its expiry can be due. */
static bool has_no_due_time(const struct job *job)
{
    return job_is_claimable(job) || (job->flags & JOB_FLAG_WAITS) != 0;
}

struct timer_heap *fsm_heap_of(struct fsm *fsm, const struct job *job)
{
    if (job_is_finished(job)) return NULL;
    if (has_no_due_time(job)) return (job->flags & JOB_FLAG_EXPIRES) != 0 ? &fsm->due : NULL;
    if (job->state == KTH_JOB_EXECUTING) return &fsm->leases;
    if (job->state == KTH_JOB_SCHEDULED || job->state == KTH_JOB_RETRYABLE) return &fsm->due;
    return &fsm->gone_timers;
}

uint64_t fsm_job_due(const struct fsm *fsm, const struct job *job)
{
    if (job->state == KTH_JOB_EXECUTING) return job->deadline_ms;
    if (job->state == JOB_GONE) return job->available_ms + fsm->options.dedup_window_ms;
    if ((job->flags & JOB_FLAG_EXPIRES) == 0) return job->available_ms;
    uint64_t expiry_ms = job_expiry_ms(job);
    return has_no_due_time(job) || expiry_ms < job->available_ms ? expiry_ms : job->available_ms;
}

uint64_t fsm_state_max(const struct fsm *fsm)
{
    return fsm->core.state_max_bytes != 0 ? fsm->core.state_max_bytes
                                          : fsm->options.state_bytes_max;
}

const char *state_size_error(const struct fsm *fsm, uint64_t cost, enum headroom headroom)
{
    uint64_t most = fsm_limit_with(fsm, fsm_state_max(fsm), headroom);
    if (fsm->state_bytes < most && cost <= most - fsm->state_bytes) return NULL;
    uint64_t used = fsm_counted_bytes(fsm);
    return used < most && cost <= most - used ? NULL : fsm_limit_error(fsm, USAGE_STATE_BYTES);
}
