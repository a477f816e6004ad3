#include "raft_fsm/state/transition.h"

#include "raft_fsm/job/job_errors.h"
#include "raft_fsm/job/job_history.h"
#include "raft_fsm/queue/backoff.h"
#include "raft_fsm/state/idle_queues.h"
#include "raft_fsm/state/queue_limits.h"
#include "raft_fsm/state/retention.h"
#include "raft_fsm/state/transition_batch.h"
#include "raft_fsm/state/transition_dependency.h"
#include "raft_fsm/state/transition_event.h"
#include "raft_fsm/state/transition_keys.h"
#include "raft_fsm/state/transition_tombstone.h"

/* --- Record changes that update the digest and the state size --- */

static struct job *change_begin(struct fsm *fsm, uint32_t slot)
{
    struct job *job = pages_edit(&fsm->jobs.records, slot);
    fsm->hash_sum -= job_hash(job);
    fsm->state_bytes -= job_cost(job);
    return job;
}

static void change_end(struct fsm *fsm, const struct job *job)
{
    fsm->hash_sum += job_hash(job);
    fsm->state_bytes += job_cost(job);
}

/* --- Lists, heaps and counters --- */

/* Returns true if the queue limits the number of finished jobs that it retains. */
static bool retention_has_count_limit(const struct fsm *fsm, uint32_t queue)
{
    const struct kth_queue_settings *settings = &queue_at(&fsm->queues, queue)->settings;
    return (settings->completed_count | settings->cancelled_count | settings->discarded_count) != 0;
}

static void index_add(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    fsm_step(fsm, FSM_MOVE_STEPS);
    if (job->state == JOB_GONE) {
        fsm->jobs_gone++;
    } else {
        struct queue_side *queue = queue_side_at(&fsm->queues, job->queue);
        struct slot_links links = job_state_links(&fsm->jobs);
        idle_queue_job_added(fsm, job->queue);
        fsm->counts[job->state]++;
        queue->counts[job->state]++;
        if (job_is_claimable(job)) {
            bool due = job->state == KTH_JOB_RETRYABLE;
            claimable_add(&queue->claimable, links, job->priority, due, slot);
        } else {
            slot_list_append(&queue->in_state[job->state], links, slot);
        }
        bool first = queue->in_state[job->state].first == slot;
        if (job_is_finished(job) && (first || retention_has_count_limit(fsm, job->queue))) {
            retention_changed(fsm, job->queue);
        }
        if (job->state == KTH_JOB_DISCARDED) {
            slot_list_append(&fsm->dead, job_session_links(&fsm->jobs), slot);
        }
    }
    if (job->state == KTH_JOB_EXECUTING) {
        uint32_t session = job_side_at(&fsm->jobs, slot)->session_slot;
        struct session_side *side = session_side_at(&fsm->sessions, session);
        slot_list_append(&side->jobs, job_session_links(&fsm->jobs), slot);
        side->job_count++;
    }
    struct timer_heap *heap = fsm_heap_of(fsm, job);
    if (heap != NULL) {
        struct timer timer = {.due = fsm_job_due(fsm, job), .seq = job->seq, .slot = slot};
        timer_heap_add(heap, &timer);
    }
}

static void index_remove(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    fsm_step(fsm, FSM_MOVE_STEPS);
    if (job->state == JOB_GONE) {
        fsm->jobs_gone--;
    } else {
        struct queue_side *queue = queue_side_at(&fsm->queues, job->queue);
        struct slot_links links = job_state_links(&fsm->jobs);
        bool first = queue->in_state[job->state].first == slot;
        fsm->counts[job->state]--;
        queue->counts[job->state]--;
        if (job_is_claimable(job)) {
            bool due = job->state == KTH_JOB_RETRYABLE;
            claimable_remove(&queue->claimable, links, job->priority, due, slot);
        } else {
            slot_list_remove(&queue->in_state[job->state], links, slot);
        }
        if (job_is_finished(job) && (first || retention_has_count_limit(fsm, job->queue))) {
            retention_changed(fsm, job->queue);
        }
        if (job->state == KTH_JOB_EXECUTING) queue_limits_on_lease_end(fsm, job->queue);
        if (job->state == KTH_JOB_DISCARDED) {
            slot_list_remove(&fsm->dead, job_session_links(&fsm->jobs), slot);
        }
    }
    if (job->state == KTH_JOB_EXECUTING) {
        uint32_t session = job_side_at(&fsm->jobs, slot)->session_slot;
        struct session_side *side = session_side_at(&fsm->sessions, session);
        slot_list_remove(&side->jobs, job_session_links(&fsm->jobs), slot);
        side->job_count--;
    }
    struct timer_heap *heap = fsm_heap_of(fsm, job);
    if (heap != NULL) timer_heap_remove(heap, slot);
}

void transition_index(struct fsm *fsm, uint32_t slot)
{
    const struct job *job = job_at(&fsm->jobs, slot);
    index_add(fsm, slot, job);
    fsm->hash_sum += job_hash(job);
    fsm->state_bytes += job_cost(job);
}

/* --- State transitions --- */

/* Unlinks the job from its lists and heap, and returns its writable record. The caller sets the new
 * state and then calls enter(). */
static struct job *leave(struct fsm *fsm, uint32_t slot)
{
    struct job *job = change_begin(fsm, slot);
    index_remove(fsm, slot, job);
    return job;
}

/* Notifies the dependents and the batch of a job that has finished or was removed. */
static void notify_finished(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    if (!dependency_table_empty(&fsm->dependencies)) transition_dependency_moved(fsm, slot);
    if ((job->flags & JOB_FLAG_MEMBER) != 0) transition_batch_ended(fsm, slot);
}

/* Links the job at the end of the list for its new state. A requeued job always goes to the back,
 * regardless of why it was requeued. */
static void enter(struct fsm *fsm, uint32_t slot, struct job *job)
{
    if ((job->flags & JOB_FLAG_KEY) != 0) keys_on_state_change(fsm, slot, job);
    job->order = ++fsm->core.order;
    index_add(fsm, slot, job);
    change_end(fsm, job);
    if (job_is_claimable(job)) queue_limits_wake(fsm, job->queue);
    if (job->state >= KTH_JOB_COMPLETED) notify_finished(fsm, slot, job);
}

static void notify_observer(const struct fsm *fsm, const struct job *job, uint8_t what, uint8_t to,
                            struct slice error)
{
    bool attempt_ends = job->state == KTH_JOB_EXECUTING && to != KTH_JOB_EXECUTING;
    const struct fsm_transition move = {
        .queue = queue_name(&fsm->queues, job->queue),
        .worker = job_worker(job),
        .error = error,
        .at_ms = fsm->core.wall_ms,
        .since_ms = what == KTH_EVENT_CLAIMED ? job->available_ms
                    : attempt_ends            ? job->started_ms
                                              : 0,
        .event = what,
        .state = to,
    };
    fsm->observer(fsm->observer_context, &move);
}

/* Reports a transition to the metrics observer. Call before changing the job's timestamps. @error
 * is the error of a failed attempt, otherwise empty. */
static inline void observe(const struct fsm *fsm, const struct job *job, uint8_t what, uint8_t to,
                           struct slice error)
{
    if (fsm->observer != NULL) notify_observer(fsm, job, what, to, error);
}

static void record(struct fsm *fsm, struct job *job, uint8_t what, uint8_t to, uint64_t who)
{
    struct job_event event = {
        .at_ms = fsm->core.wall_ms,
        .who = who,
        .event = what,
        .from = job->state,
        .to = to,
    };
    job_history_add(job, &fsm->cow, &event);
    transition_event(fsm, job, what, job->state, to);
    job->state = to;
}

/* Changes the job's state, records the change in the job's history and publishes an event. Inlined
 * because it runs several times for every job. */
static inline void set_state(struct fsm *fsm, struct job *job, uint8_t what, uint8_t to,
                             uint64_t who)
{
    observe(fsm, job, what, to, slice_of(NULL, 0));
    record(fsm, job, what, to, who);
}

/* Replaces the state-specific flags, and preserves JOB_FLAGS_KEPT. */
static void flags_set(struct job *job, uint8_t flags)
{
    job->flags = (uint8_t)((job->flags & JOB_FLAGS_KEPT) | flags);
}

static void lease_clear(struct fsm *fsm, uint32_t slot, struct job *job, enum job_end end)
{
    job->deadline_ms = 0;
    job->claim_no = 0;
    job->session = 0;
    job->held_lease_ms = 0;
    flags_set(job, 0);
    /* While a job executes, its result blob holds the reported progress, which ends with the
     * lease. */
    if (job->result != NULL) job_set_result(job, &fsm->cow, slice_of(NULL, 0));
    job->end = (uint8_t)end;
    job_side_at(&fsm->jobs, slot)->session_slot = SLOT_NONE;
}

static void finish(struct fsm *fsm, struct job *job)
{
    job->finished_ms = fsm->core.wall_ms;
    flags_set(job, 0);
}

static struct job_payload payload_of(const struct job_spec *spec)
{
    return (struct job_payload){
        .worker = spec->worker,
        .options = spec->options,
        .args = spec->args,
        .args_raw = spec->args_raw,
    };
}

uint64_t transition_enqueue_cost(const struct job_spec *spec)
{
    struct job empty = {.state = KTH_JOB_AVAILABLE};
    struct job_payload payload = payload_of(spec);
    struct job_after after = {.count = 0};
    if (spec->options.size > 0) (void)job_after_find(spec->options, &after);
    return job_cost(&empty) + 16 + job_payload_size(&payload) + after.count * JOB_WAITS_COST;
}

static uint32_t or_else(uint32_t value, uint32_t otherwise)
{
    return value != 0 ? value : otherwise;
}

uint32_t transition_enqueue(struct fsm *fsm, const struct job_spec *spec, uint64_t content_hash,
                            uint32_t queue)
{
    uint64_t now = fsm->core.wall_ms;
    uint64_t at = spec->schedule_at_ms;
    if (at == 0 && spec->schedule_in_ms > 0) at = now + spec->schedule_in_ms;

    uint32_t slot = job_table_add(&fsm->jobs, &spec->id);
    struct job *job = pages_edit(&fsm->jobs.records, slot);
    job->seq = ++fsm->core.seq;
    job->content_hash = content_hash;
    job->inserted_ms = now;
    job->scheduled_ms = at;
    job->available_ms = at > now ? at : now;
    job->queue = queue;
    const struct kth_queue_settings *settings = &queue_at(&fsm->queues, queue)->settings;
    job->lease_ms = or_else(spec->lease_ms, or_else(settings->lease_ms, KTH_LEASE_MS_DEFAULT));
    job->priority = spec->priority;
    job->max_attempts = (uint16_t)or_else(spec->max_attempts,
                                          or_else(settings->max_attempts, KTH_ATTEMPTS_DEFAULT));
    job->state = at > now ? KTH_JOB_SCHEDULED : KTH_JOB_AVAILABLE;
    struct job_payload payload = payload_of(spec);
    job_set_payload(job, &fsm->cow, &payload);
    if (spec->options.size > 0) keys_take(fsm, slot, job, false);
    fsm->core.enqueued++;
    struct kth_id batch;
    bool is_member = spec->options.size > 0 && job_batch_find(spec->options, &batch);
    if (is_member) job->flags |= JOB_FLAG_MEMBER;
    if (spec->options.size > 0) job->waits_for = transition_dependency_pending(fsm, spec->options);
    bool waits = job->waits_for != 0;
    if (waits) {
        job->flags |= JOB_FLAG_WAITS;
        job->state = KTH_JOB_SCHEDULED;
        job->available_ms = at > now ? at : 0;
    }
    observe(fsm, job, KTH_EVENT_ENQUEUED, job->state, slice_of(NULL, 0));
    transition_event(fsm, job, KTH_EVENT_ENQUEUED, 0, job->state);
    enter(fsm, slot, job);
    if (is_member) transition_batch_join(fsm, slot);
    if (waits) {
        bool all_there = transition_dependency_index(fsm, slot);
        KTH_ASSERT(all_there);
    }
    return slot;
}

void transition_claim(struct fsm *fsm, uint32_t slot, const struct claim *claim)
{
    uint64_t number = session_at(&fsm->sessions, claim->session)->number;
    struct job *job = leave(fsm, slot);
    set_state(fsm, job, KTH_EVENT_CLAIMED, KTH_JOB_EXECUTING, number);
    job->started_ms = fsm->core.wall_ms;
    job->token = ++fsm->core.token;
    job->claim_no = claim->claim_no;
    job->session = number;
    job->held_lease_ms = claim->lease_ms != 0 ? claim->lease_ms : job->lease_ms;
    job->deadline_ms = fsm->core.lease_ms + job->held_lease_ms;
    flags_set(job, 0);
    job->end = JOB_END_NONE;
    job_side_at(&fsm->jobs, slot)->session_slot = claim->session;
    enter(fsm, slot, job);
    queue_limits_on_claim(fsm, job->queue);
}

void transition_complete(struct fsm *fsm, uint32_t slot, struct slice result)
{
    struct job *job = leave(fsm, slot);
    set_state(fsm, job, KTH_EVENT_COMPLETED, KTH_JOB_COMPLETED, job->session);
    lease_clear(fsm, slot, job, JOB_END_COMPLETE);
    job->attempts++;
    job_set_result(job, &fsm->cow, result);
    finish(fsm, job);
    fsm->core.completed++;
    enter(fsm, slot, job);
}

void transition_fail(struct fsm *fsm, uint32_t slot, const struct failure *failure)
{
    struct job *job = leave(fsm, slot);
    bool by_worker = failure->event == KTH_EVENT_FAILED;
    job->attempts++;
    uint8_t to = KTH_JOB_RETRYABLE;
    if ((job->flags & JOB_FLAG_CANCEL_REQUEST) != 0) {
        to = KTH_JOB_CANCELLED;
    } else if (failure->permanent || job->attempts >= job->max_attempts) {
        to = KTH_JOB_DISCARDED;
    }
    observe(fsm, job, failure->event, to, failure->reason);
    record(fsm, job, failure->event, to, by_worker ? job->session : 0);
    lease_clear(fsm, slot, job, by_worker ? JOB_END_FAIL : JOB_END_LOST);
    job_errors_add(job, &fsm->cow, fsm->core.wall_ms, job->attempts, failure->reason);
    fsm->core.failed++;
    if (failure->event == KTH_EVENT_LEASE_EXPIRED) fsm->core.expired++;
    if (to == KTH_JOB_RETRYABLE) {
        uint64_t delay = failure->delay_ms;
        if (!failure->has_delay) {
            delay =
                backoff_ms(&queue_at(&fsm->queues, job->queue)->settings, &job->id, job->attempts);
        }
        job->available_ms = fsm->core.wall_ms + delay;
        if (delay == 0) flags_set(job, JOB_FLAG_DUE);
    } else {
        finish(fsm, job);
    }
    enter(fsm, slot, job);
}

/* Ends an attempt without counting it. If a cancel was requested, the job is cancelled instead of
 * moving to @to. */
static struct job *end_attempt_uncounted(struct fsm *fsm, uint32_t slot, uint8_t event, uint8_t to,
                                         enum job_end end)
{
    struct job *job = leave(fsm, slot);
    if ((job->flags & JOB_FLAG_CANCEL_REQUEST) != 0) to = KTH_JOB_CANCELLED;
    set_state(fsm, job, event, to, job->session);
    lease_clear(fsm, slot, job, end);
    if (to == KTH_JOB_CANCELLED) finish(fsm, job);
    return job;
}

void transition_confirm_cancel(struct fsm *fsm, uint32_t slot)
{
    struct job *job =
        end_attempt_uncounted(fsm, slot, KTH_EVENT_CANCELLED, KTH_JOB_CANCELLED, JOB_END_FAIL);
    enter(fsm, slot, job);
}

void transition_snooze(struct fsm *fsm, uint32_t slot, uint64_t delay_ms)
{
    struct job *job =
        end_attempt_uncounted(fsm, slot, KTH_EVENT_SNOOZED, KTH_JOB_SCHEDULED, JOB_END_SNOOZE);
    if (job->state == KTH_JOB_SCHEDULED) {
        job->scheduled_ms = fsm->core.wall_ms + delay_ms;
        job->available_ms = job->scheduled_ms;
    }
    enter(fsm, slot, job);
}

void transition_release(struct fsm *fsm, uint32_t slot, enum job_end end)
{
    struct job *job = end_attempt_uncounted(fsm, slot, KTH_EVENT_RELEASED, KTH_JOB_AVAILABLE, end);
    if (job->state == KTH_JOB_AVAILABLE) job->available_ms = fsm->core.wall_ms;
    enter(fsm, slot, job);
}

void transition_due(struct fsm *fsm, uint32_t slot)
{
    struct job *job = leave(fsm, slot);
    if (job->state == KTH_JOB_SCHEDULED) {
        set_state(fsm, job, KTH_EVENT_DUE, KTH_JOB_AVAILABLE, 0);
        job->available_ms = fsm->core.wall_ms;
    } else {
        flags_set(job, JOB_FLAG_DUE);
    }
    enter(fsm, slot, job);
}

void transition_dependency_met(struct fsm *fsm, uint32_t slot, uint32_t place)
{
    uint64_t left = job_at(&fsm->jobs, slot)->waits_for & ~((uint64_t)1 << place);
    if (left != 0) {
        struct job *waiting = change_begin(fsm, slot);
        waiting->waits_for = left;
        change_end(fsm, waiting);
        return;
    }
    struct job *job = leave(fsm, slot);
    job->waits_for = 0;
    flags_set(job, 0);
    if (job->available_ms <= fsm->core.wall_ms) {
        set_state(fsm, job, KTH_EVENT_DUE, KTH_JOB_AVAILABLE, 0);
        job->available_ms = fsm->core.wall_ms;
    }
    enter(fsm, slot, job);
}

void transition_cancel(struct fsm *fsm, uint32_t slot)
{
    bool waits = (job_at(&fsm->jobs, slot)->flags & JOB_FLAG_WAITS) != 0;
    if (waits) transition_dependency_leave(fsm, slot);
    struct job *job = leave(fsm, slot);
    if (waits) job->waits_for = 0;
    set_state(fsm, job, KTH_EVENT_CANCELLED, KTH_JOB_CANCELLED, 0);
    finish(fsm, job);
    enter(fsm, slot, job);
}

void transition_retry(struct fsm *fsm, uint32_t slot, bool keep_attempts)
{
    const struct job *now = job_at(&fsm->jobs, slot);
    bool is_member = (now->flags & JOB_FLAG_MEMBER) != 0;
    if (is_member && job_is_finished(now)) transition_batch_retried(fsm, slot);
    struct job *job = leave(fsm, slot);
    if (job_is_finished(job)) {
        if (!keep_attempts) job->attempts = 0;
        keys_take(fsm, slot, job, true);
    }
    set_state(fsm, job, KTH_EVENT_RETRIED, KTH_JOB_AVAILABLE, 0);
    flags_set(job, 0);
    job->finished_ms = 0;
    job->available_ms = fsm->core.wall_ms;
    enter(fsm, slot, job);
    if (!dependency_table_empty(&fsm->dependencies)) transition_dependency_moved(fsm, slot);
}

void transition_change(struct fsm *fsm, uint32_t slot, const struct job_change *change)
{
    uint64_t now = fsm->core.wall_ms;
    struct job *job = leave(fsm, slot);
    uint8_t to = job->state;
    uint32_t from = job->queue;
    job->priority = change->priority;
    job->queue = change->queue;
    if (change->has_schedule && (job->flags & JOB_FLAG_WAITS) != 0) {
        job->scheduled_ms = change->schedule_ms > now ? change->schedule_ms : 0;
        job->available_ms = job->scheduled_ms; /* The job still waits for its dependencies. */
    } else if (change->has_schedule) {
        bool later = change->schedule_ms > now;
        job->scheduled_ms = later ? change->schedule_ms : now;
        job->available_ms = job->scheduled_ms;
        if (to == KTH_JOB_RETRYABLE) {
            flags_set(job, (uint8_t)(later ? 0 : JOB_FLAG_DUE));
        } else {
            to = later ? KTH_JOB_SCHEDULED : KTH_JOB_AVAILABLE;
        }
    }
    set_state(fsm, job, KTH_EVENT_CHANGED, to, 0);
    enter(fsm, slot, job);
    if (from != job->queue) idle_queue_job_removed(fsm, from);
}

void transition_request_cancel(struct fsm *fsm, uint32_t slot)
{
    struct job *job = change_begin(fsm, slot);
    set_state(fsm, job, KTH_EVENT_CANCEL_REQUESTED, KTH_JOB_EXECUTING, 0);
    job->flags |= JOB_FLAG_CANCEL_REQUEST;
    change_end(fsm, job);
}

void transition_extend(struct fsm *fsm, uint32_t slot, uint32_t lease_ms)
{
    uint64_t deadline = fsm->core.lease_ms + lease_ms;
    const struct job *now = job_at(&fsm->jobs, slot);
    fsm_step(fsm, 1);
    if (now->deadline_ms == deadline && now->held_lease_ms == lease_ms) return;
    struct job *job = change_begin(fsm, slot);
    job->held_lease_ms = lease_ms;
    job->deadline_ms = deadline;
    timer_heap_move(&fsm->leases, slot, deadline);
    change_end(fsm, job);
}

void transition_progress(struct fsm *fsm, uint32_t slot, struct slice progress)
{
    if (slice_equal(blob_slice(job_at(&fsm->jobs, slot)->result), progress)) return;
    struct job *job = change_begin(fsm, slot);
    job_set_result(job, &fsm->cow, progress);
    change_end(fsm, job);
}

/* Replaces a removed job with a tombstone, which remembers the job's id and outcome. See
 * transition_tombstone.h. */
static void leave_tombstone(struct fsm *fsm, uint32_t slot, struct job *job)
{
    if (fsm_has(fsm, FEATURE_TOMBSTONES) && !transition_dependency_has(fsm, slot)) {
        transition_tombstone_add(fsm, job);
        job_table_remove(&fsm->jobs, slot);
        return;
    }
    job->state = JOB_GONE;
    job->flags = 0;
    job->available_ms = fsm->core.wall_ms;
    job->error_count = 0;
    job->history_total = 0;
    job->errors_dropped = 0;
    job->queue = 0; /* The queue may be deleted before the tombstone expires. */
    enter(fsm, slot, job);
}

void transition_remove(struct fsm *fsm, uint32_t slot)
{
    uint32_t batch = SLOT_NONE;
    struct job *job = leave(fsm, slot);
    idle_queue_job_removed(fsm, job->queue);
    if ((job->flags & JOB_FLAG_KEY) != 0) keys_drop(fsm, slot, job);
    if ((job->flags & JOB_FLAG_MEMBER) != 0) batch = transition_batch_unlist(fsm, slot);
    job_free_blobs(job, &fsm->cow);
    leave_tombstone(fsm, slot, job);
    if (batch != SLOT_NONE) transition_batch_settle(fsm, batch);
}

void transition_forget(struct fsm *fsm, uint32_t slot)
{
    (void)leave(fsm, slot);
    job_table_remove(&fsm->jobs, slot);
}
