/* model_operate.c - The model's operator commands on single jobs. */
#include "raft_fsm/command/job_options.h"
#include "tests/model/model_links.h"

static bool is_finished(const struct model_job *job)
{
    return job->view.state >= KTH_JOB_COMPLETED;
}

/* Returns true if a retry has made @job wait, or has completed it at once. */
static bool is_repeated_retry(const struct model *model, const struct model_job *job)
{
    const struct kth_job_history *last = &job->view.history[job->view.history_count - 1];
    if (job->view.state != KTH_JOB_COMPLETED) return last->event == KTH_EVENT_RETRIED;
    return model->level >= 11 && last[-1].event == KTH_EVENT_RETRIED &&
           last[-1].at_ms == last->at_ms;
}

void model_retry(struct model *model, const struct command_retry *retry, struct buffer *results)
{
    struct model_job *job = model_find_any(model, &retry->id);
    enum kth_status status = KTH_OK;
    if (job == NULL || job->gone) {
        status = KTH_ERR_NOT_FOUND;
    } else if (job->view.state == KTH_JOB_EXECUTING) {
        status = KTH_ERR_EXECUTING;
    } else if (job->view.state == KTH_JOB_COMPLETED || job->view.state == KTH_JOB_SCHEDULED) {
        if (!is_repeated_retry(model, job)) status = KTH_ERR_STATE;
    } else if (model->level >= 10 && model_is_replaced(job)) {
        status = KTH_ERR_STATE;
    } else if (model_retry_is_blocked(model, job)) {
        status = KTH_ERR_DUPLICATE;
    } else if (job->view.state != KTH_JOB_AVAILABLE) {
        model_retry_job(model, job, (retry->flags & RETRY_KEEP_ATTEMPTS) != 0, retry->is_strict);
    }
    model_put_moved(model, results, COMMAND_RETRY, status, job);
}

const struct model_job *model_newest_rerun(const struct model_job *job)
{
    for (unsigned i = 0; i < 4 && job->copies[i] != NULL; i++) {
        const struct model_job *copy = job->copies[i];
        if (copy->view.state > KTH_JOB_COMPLETED) continue;
        return !copy->gone && copy->view.state == KTH_JOB_COMPLETED ? copy : NULL;
    }
    return job;
}

static void link_copy(struct model *model, const struct command_rerun *rerun)
{
    struct model_job *of = model_find_any(model, &rerun->of);
    struct model_job *copy = model_find_any(model, &rerun->id);
    copy->original = of;
    if (model->level < 10) return;
    struct model_job *first = of->original != NULL ? of->original : of;
    if (first->gone) return;
    copy->original = first;
    struct model_job *copies[4] = {copy};
    for (unsigned i = 0, kept = 1; i < 4 && kept < 4 && first->copies[i] != NULL; i++) {
        struct model_job *earlier = first->copies[i];
        if (earlier->view.state == KTH_JOB_COMPLETED) {
            copies[kept++] = earlier;
            if (earlier->gone || model->level < 11) break;
        }
        if (earlier->view.state < KTH_JOB_COMPLETED && kept < 3) copies[kept++] = earlier;
    }
    memcpy((void *)first->copies, (void *)copies, sizeof(copies));
}

void model_rerun(struct model *model, const struct command_rerun *rerun, struct buffer *results)
{
    static const enum job_option kinds[] = {JOB_OPTION_TAGS, JOB_OPTION_META, JOB_OPTION_UNIQUE};
    const struct model_job *old = model_job_find(model, &rerun->of);
    enum kth_status status = KTH_ERR_NOT_FOUND;
    if (old != NULL && old->view.state == KTH_JOB_EXECUTING) {
        status = KTH_ERR_EXECUTING;
    } else if (old != NULL && !is_finished(old)) {
        status = KTH_ERR_STATE;
    } else if (old != NULL) {
        struct buffer options;
        struct slice value;
        uint8_t state;
        buffer_init(&options, KTH_OPTIONS_MAX);
        for (size_t i = 0; i < 3; i++) {
            bool has = job_option_find(model_slice(old->view.options), kinds[i], &value);
            if (has) job_option_put(&options, kinds[i], value);
        }
        job_option_put(&options, JOB_OPTION_RERUN_OF, slice_of(rerun->of.bytes, KTH_ID_BYTES));
        static const enum job_option later[] = {JOB_OPTION_GROUP, JOB_OPTION_OCCURRENCE,
                                                JOB_OPTION_NAMESPACE, JOB_OPTION_TRACE};
        for (size_t i = 0; i < 4; i++) {
            bool has = job_option_find(model_slice(old->view.options), later[i], &value);
            if (has) job_option_put(&options, later[i], value);
        }
        struct job_spec spec = {
            .id = rerun->id,
            .queue = model_slice(old->view.queue),
            .worker = model_slice(old->view.worker),
            .args = model_slice(old->view.args),
            .args_raw = old->view.args_raw,
            .options = buffer_slice(&options),
            .priority = old->view.priority,
            .max_attempts = old->view.max_attempts,
            .lease_ms = old->view.lease_ms,
        };
        status = model_enqueue(model, &spec, slice_of(rerun->of.bytes, KTH_ID_BYTES), NULL, &state);
        if (status == KTH_OK) link_copy(model, rerun);
        if (status == KTH_OK) model_give_up(model_find_any(model, &rerun->of));
        if (status == KTH_OK && old->payload != 0) {
            model_find_any(model, &rerun->id)->payload = old->payload;
        }
        buffer_release(&options);
    }
    const struct model_job *copy = model_job_find(model, &rerun->id);
    static const struct model_job none;
    model_put_moved(model, results, COMMAND_RERUN, status, copy == NULL ? &none : copy);
}

void model_delete_job(struct model *model, struct model_job *job)
{
    struct model_job *first = model->level >= 11 ? job->original : NULL;
    for (unsigned i = 0, kept = 0; first != NULL && i < 4; i++) {
        struct model_job *copy = first->copies[i];
        first->copies[i] = NULL;
        if (copy != job) first->copies[kept++] = copy;
    }
    model_remove(model, job);
}

void model_delete(struct model *model, const struct command_delete *delete, struct buffer *results)
{
    struct model_job *job = model_find_any(model, &delete->id);
    enum kth_status status = KTH_OK;
    if (job == NULL || job->gone) {
        status = KTH_ERR_NOT_FOUND;
    } else if (job->view.state == KTH_JOB_EXECUTING) {
        status = KTH_ERR_EXECUTING;
    } else if (!is_finished(job)) {
        status = KTH_ERR_STATE;
    } else {
        model_delete_job(model, job);
    }
    result_encode_status(results, COMMAND_DELETE, status, NULL);
}

static void change_schedule(const struct model *model, struct model_job *job, uint64_t at_ms,
                            uint8_t *to)
{
    bool later = at_ms > model->wall_ms;
    if (model_waits(job)) {
        job->view.scheduled_at_ms = job->view.available_at_ms = later ? at_ms : 0;
        return;
    }
    job->view.scheduled_at_ms = later ? at_ms : model->wall_ms;
    job->view.available_at_ms = job->view.scheduled_at_ms;
    if (*to == KTH_JOB_RETRYABLE) {
        job->due = !later;
    } else {
        *to = later ? KTH_JOB_SCHEDULED : KTH_JOB_AVAILABLE;
    }
}

static void change_job(struct model *model, struct model_job *job,
                       const struct command_change *change)
{
    struct slice queue = model_slice(job->view.queue);
    uint16_t priority = job->view.priority;
    bool other_time = false;
    if ((change->mask & CHANGE_QUEUE) != 0) queue = model_queue_make(model, change->queue)->name;
    if ((change->mask & CHANGE_PRIORITY) != 0) priority = change->priority;
    if ((change->mask & CHANGE_SCHEDULE) != 0) {
        bool as_early = model_waits(job) ? job->view.available_at_ms == 0 : model_claimable(job);
        other_time = change->schedule_at_ms <= model->wall_ms
                         ? !as_early
                         : job->view.scheduled_at_ms != change->schedule_at_ms ||
                               job->view.available_at_ms != change->schedule_at_ms;
    }
    bool resets = change->resets_attempts && job->view.attempts != 0;
    if (!other_time && !resets && priority == job->view.priority &&
        slice_equal(queue, model_slice(job->view.queue))) {
        return;
    }
    uint8_t to = job->view.state;
    struct slice from = model_slice(job->view.queue);
    job->view.priority = priority;
    if (change->resets_attempts) job->view.attempts = job->crashes = 0;
    bool is_later =
        (change->mask & CHANGE_SCHEDULE) != 0 && change->schedule_at_ms > model->wall_ms;
    if (change->resets_attempts || is_later) job->postponed_ms = 0;
    if (change->is_postponement && model_group_is_ordered(job) &&
        (is_later || !slice_equal(from, queue))) {
        job->holds = true;
    }
    bool rejoins = job->holds && change->resets_attempts && !slice_equal(from, queue);
    if (!slice_equal(from, queue)) {
        model_remove_option(model, job, JOB_OPTION_MOVED_FROM);
        model_restart_retention(model, job);
        job->holds =
            job->holds && !change->resets_attempts && !model_group_is_held(model, job, queue);
    } else if (model_group_is_ordered(job) && model_claimable(job) && !is_later) {
        model_note(model, job, KTH_EVENT_CHANGED, to, 0);
        model_group_settle(model, job->group);
        return;
    }
    job->view.queue = model_bytes(queue);
    if ((change->mask & CHANGE_SCHEDULE) != 0) {
        change_schedule(model, job, change->schedule_at_ms, &to);
    }
    if (rejoins && model->level >= 8) {
        job->view.started_at_ms = 0;
        if (to == KTH_JOB_RETRYABLE && job->due) {
            to = KTH_JOB_AVAILABLE;
            job->due = false;
        }
    }
    model_move(model, job, KTH_EVENT_CHANGED, to, 0);
    model_queue_left(model, from);
}

static bool is_overtaking_move(const struct model *model, const struct model_job *job,
                               const struct command_change *change)
{
    return (change->mask & CHANGE_QUEUE) != 0 && !change->is_strict &&
           !slice_equal(change->queue, model_slice(job->view.queue)) &&
           model_move_overtakes(model, job);
}

void model_change(struct model *model, const struct command_change *change, struct buffer *results)
{
    struct model_job *job = model_find_any(model, &change->id);
    enum kth_status status = KTH_OK;
    if (job == NULL || job->gone) {
        status = KTH_ERR_NOT_FOUND;
    } else if (job->view.state == KTH_JOB_EXECUTING) {
        status = KTH_ERR_EXECUTING;
    } else if (is_finished(job) || (change->is_postponement && !model_is_in_line(model, job)) ||
               is_overtaking_move(model, job, change)) {
        status = KTH_ERR_STATE;
    } else if ((change->mask & CHANGE_QUEUE) != 0 && model_queue_is_closed(model, change->queue) &&
               !slice_equal(change->queue, model_slice(job->view.queue))) {
        status =
            change->is_strict && model_overtakes(model, job) ? KTH_ERR_STATE : KTH_ERR_CONFLICT;
    } else if (change->is_strict && !slice_equal(change->queue, model_slice(job->view.queue))) {
        struct command_change now = *change;
        now.mask |= CHANGE_SCHEDULE;
        now.schedule_at_ms = 0;
        if (model_overtakes(model, job)) status = KTH_ERR_STATE;
        if (status == KTH_OK) change_job(model, job, job->holds ? &now : change);
    } else {
        change_job(model, job, change);
    }
    model_put_moved(model, results, COMMAND_CHANGE, status, job);
}
