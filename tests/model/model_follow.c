/* model_follow.c - The model's followers, which wait for the holder of their unique key. */
#include <stdio.h>

#include "raft_fsm/command/job_options.h"
#include "tests/model/model_parts.h"

struct model_job *model_restart_of(const struct model *model, const struct model_job *holder)
{
    for (unsigned i = 0; i < model->job_count; i++) {
        if (model->jobs[i]->follows == holder && model->jobs[i]->is_restart) return model->jobs[i];
    }
    return NULL;
}

/* Returns true if @from may have to wait for @job. Marks the jobs that it reaches until none is new. */
static bool may_wait_for(struct model *model, const struct model_job *from,
                         const struct model_job *job)
{
    bool *reached = model_alloc(model, model->job_count * sizeof(*reached));
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (unsigned i = 0; i < model->job_count; i++) {
            const struct model_job *upstream = model->jobs[i];
            bool is_needed = upstream == from;
            for (unsigned j = 0; j < model->job_count && !is_needed && !reached[i]; j++) {
                const struct model_job *other = model->jobs[j];
                is_needed = reached[j] && (other->follows == upstream ||
                                           model_chain_names(model_slice(other->view.options),
                                                             &upstream->view.id));
            }
            if (is_needed && upstream == job) return true;
            if (!is_needed || reached[i] || upstream->gone) continue;
            if (upstream->view.state != KTH_JOB_COMPLETED) reached[i] = has_grown = true;
        }
    }
    return false;
}

struct model_job *model_follow_target(struct model *model, const struct model_job *job,
                                      struct model_job *holder)
{
    struct model_job *restart = model_restart_of(model, holder);
    struct model_job *target = restart != NULL ? restart : holder;
    return may_wait_for(model, target, job) ? NULL : target;
}

bool model_retry_is_blocked(struct model *model, const struct model_job *job)
{
    struct model_job *holder = model_key_rival(model, job);
    bool is_needed = model->level >= 10 && job->batch != NULL && !job->batch->deleted &&
                     job->batch->row.state < BATCH_SUCCEEDED && !model_is_message(job);
    return holder != NULL && (!is_needed || model_follow_target(model, job, holder) == NULL);
}

bool model_follow_has_ended(const struct model *model, const struct model_job *holder)
{
    return holder->view.state >= KTH_JOB_COMPLETED || model_key_yields(model, holder);
}

void model_end_wait(struct model *model, struct model_job *job)
{
    if (job->view.available_at_ms <= model->wall_ms) {
        job->view.available_at_ms = model->wall_ms;
        model_move(model, job, KTH_EVENT_DUE, KTH_JOB_AVAILABLE, 0);
    } else {
        job->order = ++model->order;
    }
}

void model_mark_duplicate(struct model *model, struct model_job *job,
                          const struct model_job *holder)
{
    char id[KTH_ID_TEXT_SIZE];
    char reason[64];
    struct kth_job *view = &job->view;
    kth_id_format(&holder->view.id, id);
    (void)snprintf(reason, sizeof reason, "duplicate of job %s", id);
    if (view->error_count == KTH_JOB_ERRORS_MAX) model_drop_oldest_error(job);
    job->workers[view->error_count] = (struct error_worker){.pid = 0};
    view->errors[view->error_count++] = (struct kth_job_error){
        .at_ms = model->wall_ms, .reason = model_bytes(model_copy(model, slice_text(reason)))};
    if (view->history_count == 2) job->duplicate_of = holder->view.id;
}

static void complete(struct model *model, struct model_job *job, const struct model_job *holder)
{
    job->view.token = ++model->token;
    job->view.result = holder->view.result;
    job->checkpoint = slice_of(NULL, 0);
    model_lease_end(job, VERB_COMPLETE);
    model->totals.completed_total++;
    model_move(model, job, KTH_EVENT_COMPLETED, KTH_JOB_COMPLETED, 0);
}

/* Lets @job wait for the live @holder, or take the key if @holder is NULL. */
static void wait_again(struct model *model, struct model_job *job, struct model_job *holder)
{
    job->follows = holder == NULL ? NULL : model_follow_target(model, job, holder);
    job->is_restart = job->follows != NULL && model_key_is_stopping(model, job->follows);
    if (holder == NULL) {
        model_key_take(model, job);
    } else if (job->follows == NULL) {
        model_remove_option(model, job, JOB_OPTION_NAMESPACE);
        model_remove_option(model, job, JOB_OPTION_UNIQUE);
    }
    if (model_waits(job)) {
        job->retry_seq = ++model->seq;
        job->order = ++model->order;
    } else {
        model_end_wait(model, job);
    }
}

void model_follow_settle(struct model *model, struct model_job *job)
{
    const struct model_job *ended = job->follows;
    if (!ended->gone && ended->view.state == KTH_JOB_COMPLETED &&
        (!job->is_restart || model_key_is_timed(ended))) {
        complete(model, job, ended);
        return;
    }
    struct model_job *holder = model_key_holder_for(model, job);
    if (holder != NULL && model_key_yields(model, holder)) {
        model_key_replace(model, holder);
        holder = NULL;
    }
    if (holder == NULL || holder->view.state < KTH_JOB_COMPLETED) {
        wait_again(model, job, holder);
    } else if (holder->view.state == KTH_JOB_COMPLETED) {
        complete(model, job, holder);
    } else {
        model_cancel(model, job);
        model_mark_duplicate(model, job, holder);
    }
}

struct slice model_await_holders(struct model *model, struct slice options)
{
    struct job_after after;
    if (model->level < 10 || !job_after_find(options, &after)) return options;
    uint8_t *copy = model_alloc(model, options.size);
    memcpy(copy, options.data, options.size);
    for (uint32_t i = 0; i < after.count; i++) {
        const struct kth_id id = job_after_at(&after, i);
        const struct model_job *named = model_find_any(model, &id);
        if (named == NULL || (named->gone && !named->is_dropped)) continue;
        if (model_find_any(model, &named->duplicate_of) == NULL) continue;
        memcpy(copy + (after.ids - options.data) + (size_t)i * KTH_ID_BYTES,
               named->duplicate_of.bytes, KTH_ID_BYTES);
    }
    return slice_of(copy, options.size);
}
