/* transition_import.c - Stores a job that another cluster exported. */
#include "raft_fsm/command/job_export.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/job/job_errors.h"
#include "raft_fsm/job/job_history.h"
#include "raft_fsm/job/job_work.h"
#include "raft_fsm/payload/stored_args.h"
#include "raft_fsm/state/group/transition_group.h"
#include "raft_fsm/state/job/job_move.h"
#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_dependency.h"
#include "raft_fsm/state/transition_event.h"
#include "raft_fsm/state/transition_keys.h"

/* An upper bound for what a job's four blobs cost besides their contents. */
#define BLOBS_COST_MAX 128u

static struct slice slice_from(struct kth_bytes bytes)
{
    return slice_of(bytes.data, bytes.size);
}

static struct job_payload payload_of(const struct kth_job *from)
{
    return (struct job_payload){
        .worker = slice_from(from->worker),
        .options = slice_from(from->options),
        .args = slice_from(from->args),
        .args_raw = from->args_raw,
    };
}

uint64_t transition_import_cost(const struct job_export *export)
{
    const struct kth_job *from = &export->job;
    struct job_payload payload = payload_of(from);
    uint64_t cost = JOB_FIXED_COST + BLOBS_COST_MAX + job_payload_size(&payload);
    cost += from->result.size + (from->history_count + 3) * sizeof(struct job_event);
    if (export->checkpoint.size > 0) cost += JOB_WORK_HEAD_BYTES + export->checkpoint.size;
    for (uint32_t i = 0; i < from->error_count; i++) {
        cost += JOB_ERROR_BYTES + from->errors[i].reason.size;
    }
    for (uint64_t waits = export->waits_for; waits != 0; waits &= waits - 1) {
        cost += JOB_WAITS_COST;
    }
    if (export->has_link) cost += JOB_WAITS_COST;
    return cost + transition_group_cost(payload.options);
}

static void copy_past(struct fsm *fsm, struct job *job, const struct kth_job *from)
{
    for (uint32_t i = 0; i < from->error_count; i++) {
        const struct kth_job_error *error = &from->errors[i];
        job_errors_add(job, &fsm->cow, error->at_ms, error->attempt, slice_from(error->reason));
    }
    job->errors_dropped = from->errors_dropped;
    for (uint32_t i = 0; i < from->history_count; i++) {
        const struct kth_job_history *past = &from->history[i];
        const struct job_event event = {.at_ms = past->at_ms,
                                        .who = past->who,
                                        .event = past->event,
                                        .from = past->from,
                                        .to = past->to};
        job_history_add(job, &fsm->cow, &event, true);
    }
    /* The enqueue event is the first to be dropped, and the total does not include it. */
    if (from->history_dropped > 0) {
        uint64_t total = (uint64_t)from->history_dropped - 1 + from->history_count;
        job->history_total = total < UINT32_MAX ? (uint32_t)total : UINT32_MAX;
    }
}

/* Gives a job that has run a lease token that no worker holds, so that every report from a worker
 * of the other cluster is fenced. */
static void copy_last_lease(struct fsm *fsm, struct job *job, const struct kth_job *from)
{
    bool completed = from->state == KTH_JOB_COMPLETED;
    if (!completed && from->token == 0 && from->attempts == 0) return;
    job->token = ++fsm->core.token;
    job->end = completed ? JOB_END_COMPLETE : JOB_END_LOST;
    job->started_ms =
        from->started_at_ms < fsm->core.wall_ms ? from->started_at_ms : fsm->core.wall_ms;
}

/* Sets the time and the flags that decide when the job can be claimed. */
static void set_availability(struct job *job, const struct job_export *export, uint64_t now)
{
    job->available_ms = export->job.available_at_ms;
    bool is_due = job->available_ms <= now;
    job->waits_for = export->waits_for;
    if (!job_is_finished(job) && (job->waits_for != 0 || job_is_follower(job))) {
        job->flags |= JOB_FLAG_WAITS;
        if (is_due) job->available_ms = 0;
        return;
    }
    if (job->state == KTH_JOB_RETRYABLE && is_due) job->flags |= JOB_FLAG_DUE;
    if (job_is_finished(job)) {
        job->finished_ms = now;
    } else if (job->available_ms == 0 || (job->state == KTH_JOB_AVAILABLE && !is_due)) {
        job->available_ms = now;
    }
}

/* Returns true if the job was the holder of its group, and can be the holder in @queue too. */
static bool holds_group(const struct fsm *fsm, const struct job_export *export, uint32_t queue)
{
    struct slice options = slice_from(export->job.options);
    struct job_group group;
    return export->holds_group && export->job.state < KTH_JOB_COMPLETED && export->waits_for == 0 &&
           job_group_find(options, &group) && group.ordered &&
           !transition_group_is_held(fsm, queue, options);
}

/* Keeps a stopped job as long as its cause, as transition_stop() does. */
static void classify_stopped(const struct fsm *fsm, struct job *job, const struct job_link *link)
{
    const struct job *cause = job_at(&fsm->jobs, job_table_find(&fsm->jobs, &link->id));
    job->kept.cancelled_as =
        retention_own_class(cause) == JOB_CLASS_WORK ? JOB_CLASS_WORK : JOB_CLASS_UNDO;
}

static uint32_t or_else(uint32_t value, uint32_t otherwise)
{
    return value != 0 ? value : otherwise;
}

void transition_import(struct fsm *fsm, const struct job_export *export, uint32_t queue)
{
    const struct kth_job *from = &export->job;
    const struct kth_queue_settings *settings = &queue_at(&fsm->queues, queue)->settings;
    uint32_t slot = job_table_add(&fsm->jobs, &from->id);
    struct job *job = pages_edit(&fsm->jobs.records, slot);
    job->seq = ++fsm->core.seq;
    job->content_hash = export->content_hash;
    job->inserted_ms = from->inserted_at_ms;
    job->scheduled_ms = from->scheduled_at_ms;
    job->queue = queue;
    job->lease_ms = or_else(from->lease_ms, or_else(settings->lease_ms, KTH_LEASE_MS_DEFAULT));
    job->priority = from->priority;
    job->attempts = from->attempts;
    job->max_attempts = (uint16_t)or_else(from->max_attempts, settings->max_attempts);
    job->state = from->state;
    struct job_payload payload = payload_of(from);
    if (job->max_attempts == 0) {
        job->max_attempts = transition_default_attempts(fsm, payload.options);
    }
    stored_args_set(fsm, slot, job, &payload);
    if (job->state == KTH_JOB_COMPLETED) {
        job_set_result(job, &fsm->cow, slice_from(from->result));
    } else {
        job_set_work(job, &fsm->cow, &(struct job_work){.checkpoint = export->checkpoint});
    }
    job->flags = job_rule_flags(payload.options);
    copy_past(fsm, job, from);
    copy_last_lease(fsm, job, from);
    set_availability(job, export, fsm->core.wall_ms);
    if (job_is_stopped(job)) classify_stopped(fsm, job, &export->link);
    if (holds_group(fsm, export, queue)) job->flags |= JOB_FLAG_HOLDS;
    if (export->holds_key) keys_take(fsm, slot, job, false);
    if (!job_is_finished(job)) retention_needs_changed(fsm, job);
    retention_callback_changed(fsm, &job->id);
    fsm->core.enqueued++;
    move_observe(fsm, job, KTH_EVENT_ENQUEUED, job->state, slice_of(NULL, 0));
    transition_event(fsm, job, KTH_EVENT_ENQUEUED, 0, job->state);
    move_enter(fsm, slot, job);
    if ((job->flags & JOB_FLAG_WAITS) != 0 || job->state == KTH_JOB_CANCELLED) {
        bool all_there = transition_dependency_index(fsm, slot);
        KTH_ASSERT(all_there);
    }
}
