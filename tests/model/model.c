#include "tests/model/model.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/queue/backoff.h"
#include "tests/model/model_parts.h"

void *model_alloc(struct model *model, size_t size)
{
    void *memory = calloc(1, size == 0 ? 1 : size);
    void **list = realloc(model->memory, (model->memory_count + 1) * sizeof *list);
    KTH_ASSERT(memory != NULL);
    KTH_ASSERT(list != NULL);
    model->memory = list;
    model->memory[model->memory_count++] = memory;
    return memory;
}

struct slice model_copy(struct model *model, struct slice bytes)
{
    uint8_t *copy = model_alloc(model, bytes.size);
    if (bytes.size > 0) memcpy(copy, bytes.data, bytes.size);
    return slice_of(copy, bytes.size);
}

struct slice model_slice(struct kth_bytes bytes)
{
    return slice_of(bytes.data, bytes.size);
}

struct kth_bytes model_bytes(struct slice slice)
{
    return (struct kth_bytes){.data = slice.data, .size = slice.size};
}

struct model *model_new(const struct fsm_options *options)
{
    struct model *model = calloc(1, sizeof *model);
    KTH_ASSERT(model != NULL);
    model->options = *options;
    model->level = 1;
    return model;
}

void model_free(struct model *model)
{
    if (model == NULL) return;
    for (unsigned i = 0; i < model->batch_count; i++) {
        free(model->batches[i]->members);
    }
    for (unsigned i = 0; i < model->memory_count; i++) {
        free(model->memory[i]);
    }
    for (unsigned i = 0; i < model->session_count; i++) {
        free(model->sessions[i].given);
    }
    free(model->memory);
    free(model->jobs);
    free(model->sessions);
    free(model->queues);
    free(model->schedules);
    free(model->users);
    free(model->user_tokens);
    free(model->batches);
    free(model->events);
    free(model->event_queues);
    free(model->woken);
    free(model);
}

/* --- moves --- */

static void publish(struct model *model, const struct kth_job *view, uint8_t event, uint8_t to)
{
    if (model->event_count % 1024 == 0) {
        struct event_row *list = realloc(model->events, (model->event_count + 1024) * sizeof *list);
        KTH_ASSERT(list != NULL);
        model->events = list;
        unsigned *queues =
            realloc(model->event_queues, (model->event_count + 1024) * sizeof *queues);
        KTH_ASSERT(queues != NULL);
        model->event_queues = queues;
    }
    model->events[model->event_count] = (struct event_row){
        .seq = model->event_count + 1,
        .at_ms = model->wall_ms,
        .job = view->id,
        .event = event,
        .from = view->state,
        .to = to,
    };
    const struct model_queue *queue = model_queue_find(model, model_slice(view->queue));
    model->event_queues[model->event_count] = (unsigned)(queue - model->queues);
    model->event_count++;
}

void model_note(struct model *model, struct model_job *job, uint8_t event, uint8_t to, uint64_t who)
{
    struct kth_job *view = &job->view;
    publish(model, view, event, to);
    if (view->history_count == KTH_JOB_HISTORY_MAX) {
        view->history_dropped++;
        view->history_count--;
        for (unsigned i = 0; i < view->history_count; i++) {
            view->history[i] = view->history[i + 1];
        }
    }
    view->history[view->history_count++] = (struct kth_job_history){
        .at_ms = model->wall_ms,
        .who = who,
        .event = event,
        .from = view->state,
        .to = to,
    };
}

void model_drop_oldest_error(struct model_job *job)
{
    struct kth_job *view = &job->view;
    view->errors_dropped++;
    view->error_count--;
    for (unsigned i = 0; i < view->error_count; i++) {
        view->errors[i] = view->errors[i + 1];
        job->workers[i] = job->workers[i + 1];
    }
}

static void add_error(struct model *model, struct model_job *job, struct slice reason)
{
    struct kth_job *view = &job->view;
    if (view->error_count == KTH_JOB_ERRORS_MAX) model_drop_oldest_error(job);
    for (unsigned i = 0; i < view->error_count && model->level >= 4; i++) {
        struct kth_bytes *old = &view->errors[i].reason;
        old->size = text_cut(model_slice(*old), KTH_REASON_OLD_MAX);
    }
    reason.size = text_cut(reason, KTH_REASON_MAX);
    view->errors[view->error_count++] = (struct kth_job_error){
        .at_ms = model->wall_ms,
        .attempt = view->attempts + 1,
        .reason = model_bytes(model_copy(model, reason)),
    };
}

/* A job no longer executes: the queue may have been closed for having too many of them. */
static void left(struct model *model, const struct model_job *job)
{
    struct slice name = model_slice(job->view.queue);
    uint32_t most = model_queue_find(model, name)->settings.executing_max;
    if (most == 0 || model_executing(model, name) + 1 != most) return;
    if (model_has_groups(model, name, true)) model_wake(model, name);
    for (unsigned i = 0; i < model->job_count; i++) { /* of the others */
        const struct model_job *other = model->jobs[i];
        if (other != job && model_claimable(other) && !model_is_grouped(other) &&
            slice_equal(model_slice(other->view.queue), name)) {
            model_wake(model, name);
        }
    }
}

/* Tells the job's group, or the claims that wait, that the job has moved. */
static void entered(struct model *model, struct model_job *job)
{
    if (model_is_grouped(job)) {
        model_group_moved(model, job);
    } else if (model_claimable(job)) {
        model_wake(model, model_slice(job->view.queue));
    }
}

/* Moves @job, whose link and unmet dependencies are already those of its new state. */
static void move(struct model *model, struct model_job *job, uint8_t event, uint8_t to,
                 uint64_t who, enum model_class cancelled_as)
{
    uint8_t from = job->view.state;
    model_note(model, job, event, to, who);
    if (to != KTH_JOB_RETRYABLE) job->postponed_ms = 0;
    job->view.state = to;
    job->kept = (struct model_kept){.cancelled_as = model->level >= 6 ? cancelled_as : CLASS_NONE};
    if (to == KTH_JOB_COMPLETED && model->level >= 6 && model_holds_timed_key(model, job)) {
        job->kept.as = CLASS_KEY;
    }
    job->order = ++model->order;
    if (to == KTH_JOB_COMPLETED) job->view.completed_at_ms = model->wall_ms;
    if (to == KTH_JOB_CANCELLED) job->view.cancelled_at_ms = model->wall_ms;
    if (to == KTH_JOB_DISCARDED) job->view.discarded_at_ms = model->wall_ms;
    if (from == KTH_JOB_EXECUTING && to != KTH_JOB_EXECUTING) left(model, job);
    entered(model, job);
    model_batch_moved(model, job);
}

/* Ends the wait of a job that is being cancelled as @as. A replaced job keeps its link. */
static void end_wait_by_cancel(const struct model *model, struct model_job *job,
                               enum model_class as)
{
    if (model->level < 11 || as == CLASS_HISTORY) job->waits = 0;
    if (job->link.kind != LINK_REPLACED) job->link = MODEL_NO_LINK;
}

void model_move(struct model *model, struct model_job *job, uint8_t event, uint8_t to, uint64_t who)
{
    if (to == KTH_JOB_CANCELLED) {
        end_wait_by_cancel(model, job, CLASS_UNDO);
    } else if (to != KTH_JOB_SCHEDULED) {
        job->waits = 0;
        job->link = MODEL_NO_LINK;
    }
    move(model, job, event, to, who, to == KTH_JOB_CANCELLED ? CLASS_UNDO : CLASS_NONE);
}

void model_cancel_as(struct model *model, struct model_job *job, enum model_class as,
                     struct model_link link)
{
    job->due = false;
    end_wait_by_cancel(model, job, as);
    if (link.exists) job->link = link;
    move(model, job, KTH_EVENT_CANCELLED, KTH_JOB_CANCELLED, 0, as);
}

void model_lease_end(struct model_job *job, enum model_verb verb)
{
    job->view.session = (struct kth_id){{0}};
    job->view.cancel_requested = false;
    job->view.percent = 0;
    job->saves = 0;
    job->is_hidden = false;
    job->view.note = (struct kth_bytes){.size = 0};
    job->session_no = 0;
    job->claim_no = 0;
    job->deadline_ms = 0;
    job->held_lease_ms = 0;
    job->verb = verb;
}

static uint64_t capped_product(uint64_t a, uint64_t b, uint64_t cap)
{
    return b != 0 && a > cap / b ? cap : a * b;
}

static uint64_t model_backoff_ms(const struct kth_queue_settings *settings,
                                 const struct model_job *job, uint32_t attempt)
{
    uint64_t n = attempt;
    uint64_t base = settings->backoff_base_ms == 0 ? 5000 : settings->backoff_base_ms;
    uint64_t cap = settings->backoff_cap_ms == 0 ? 86400000 : settings->backoff_cap_ms;
    uint64_t delay = capped_product(base, n * n, cap);
    if (settings->backoff == KTH_BACKOFF_FIXED) delay = base < cap ? base : cap;
    if (settings->backoff == KTH_BACKOFF_EXPONENTIAL) {
        delay = base < cap ? base : cap;
        for (uint64_t i = 1; i < n && delay < cap; i++) {
            delay = capped_product(delay, 2, cap);
        }
    }
    if (settings->jitter_percent == 0) return delay;
    return backoff_ms(settings, &job->view.id, attempt); /* test_backoff checks it */
}

void model_fail(struct model *model, struct model_job *job, uint8_t event, struct slice reason,
                const struct command_fail *fail)
{
    bool by_worker = fail != NULL;
    bool cancel = job->view.cancel_requested;
    uint64_t who = by_worker ? job->session_no : 0;
    const struct model_session *session = model_session_find(model, &job->view.session);
    bool is_permanent = by_worker && (fail->flags & FAIL_PERMANENT) != 0;
    bool is_crash = model->level >= 6 && !is_permanent && model_is_crash(reason);
    uint32_t attempt = job->view.attempts + 1;
    char text[80];
    if (is_crash && job->is_isolated) {
        (void)snprintf(text, sizeof text, "%.*s; the job kept crashing its worker",
                       (int)reason.size, (const char *)reason.data);
        reason = slice_text(text);
    }
    job->crashes = is_crash ? job->crashes + 1 : 0;
    model_lease_end(job, by_worker ? VERB_FAIL : VERB_NONE);
    model->totals.failed_total++;
    if (event == KTH_EVENT_LEASE_EXPIRED) model->totals.expired_total++;
    add_error(model, job, reason);
    const struct error_worker worker = {
        .name = session->row.name, .host = session->row.host, .pid = session->row.pid};
    bool is_known = model->level >= 6 && !model_is_pooled(session);
    job->workers[job->view.error_count - 1] = is_known ? worker : (struct error_worker){.pid = 0};
    if (!is_crash || !job->is_prefetched) job->view.attempts++;
    if (cancel) {
        model_move(model, job, event, KTH_JOB_CANCELLED, who);
    } else if (job->view.attempts >= model_attempt_limit(model, job) || is_permanent) {
        model_move(model, job, event, KTH_JOB_DISCARDED, who);
    } else {
        const struct model_queue *queue = model_queue_find(model, model_slice(job->view.queue));
        struct kth_queue_settings rules = queue->settings;
        if (model->level >= 5 && by_worker && queue->attributes.data.size > 0 &&
            rules.backoff == KTH_BACKOFF_FIXED && rules.backoff_base_ms == 1 &&
            rules.backoff_cap_ms == 1) {
            rules = (struct kth_queue_settings){.jitter_percent = rules.jitter_percent};
        }
        uint64_t delay_ms = model_backoff_ms(&rules, job, attempt);
        if (job->crashes >= 2 && model_has_process(session)) {
            delay_ms = backoff_spread_ms(delay_ms, &job->view.id, attempt);
        }
        if (by_worker && (fail->flags & FAIL_RETRY_IN) != 0) delay_ms = fail->retry_in_ms;
        bool is_chosen = by_worker && !is_crash && (fail->flags & FAIL_RETRY_IN) != 0;
        if (!is_chosen && delay_ms < 60000 && job->view.attempts >= 20 &&
            job->view.max_attempts == 65535 &&
            model_keeps_order(model, model_slice(job->view.options))) {
            delay_ms = 60000;
        }
        job->view.available_at_ms = model->wall_ms + delay_ms;
        job->due = delay_ms == 0;
        model_move(model, job, event, KTH_JOB_RETRYABLE, who);
        model_dead_letter(model, job);
    }
}

void model_release(struct model *model, struct model_job *job, enum model_verb verb)
{
    bool cancel = job->view.cancel_requested;
    uint64_t who = job->session_no;
    model_lease_end(job, verb);
    if (!cancel) job->view.available_at_ms = model->wall_ms;
    model_move(model, job, KTH_EVENT_RELEASED, cancel ? KTH_JOB_CANCELLED : KTH_JOB_AVAILABLE, who);
}

void model_retry_due(struct model *model, struct model_job *job)
{
    job->due = true;
    job->order = ++model->order;
    entered(model, job);
}
