/* model_reopen.c - The model's failed batches, which a retry reopens, and their prevented callback jobs. */
#include "tests/model/model_links.h"

#define REPAIR_STEPS_MAX 128u

/* --- The callback job --- */

struct model_link model_callback_link(struct model_batch *batch)
{
    bool may_succeed = !model_batch_is_final(batch) && batch->row.need != UINT32_MAX;
    return (struct model_link){
        .exists = true, .kind = LINK_BATCH, .batch = batch, .resumes = may_succeed};
}

static struct model_job *callback_of(const struct model *model, const struct model_batch *batch)
{
    const struct kth_id id = batch_job_id(&batch->row.id);
    struct model_job *job = model_find_any(model, &id);
    return job == NULL || job->gone ? NULL : job;
}

struct model_batch *model_preventing_batch(const struct model *model, const struct model_job *job)
{
    for (unsigned i = 0; i < model->batch_count; i++) {
        struct model_batch *batch = model->batches[i];
        if (batch->deleted || !batch->is_prevented) continue;
        if (callback_of(model, batch) == job) return batch;
    }
    return NULL;
}

void model_give_up_callback(const struct model *model, const struct model_batch *batch)
{
    struct model_job *job = batch->is_prevented ? callback_of(model, batch) : NULL;
    if (job != NULL) model_give_up(job);
}

void model_resume_callback(struct model *model, const struct model_batch *batch)
{
    /* The callback job now counts for the outer batch, instead of this batch. */
    if (model_is_unfinished(batch->outer) && batch->outer->counts_once) {
        model_member_of(batch->outer, &batch->row.id)->is_uncounted = true;
    }
    struct model_job *job = callback_of(model, batch);
    if (job == NULL) return;
    if (model_is_unfinished(job->batch)) {
        model_member_of(job->batch, &job->view.id)->is_uncounted = false;
    }
    bool resumes = model_is_stopped(job);
    if (job->view.state == KTH_JOB_CANCELLED) job->link = MODEL_NO_LINK;
    if (resumes) model_retry_job(model, job, false, true);
}

bool model_batch_has_dead_letter(const struct model *model, const struct model_batch *batch)
{
    for (unsigned i = 0; i < batch->row.failed_count; i++) {
        const struct model_job *job = model_job_find(model, &batch->row.failed[i].id);
        if (job != NULL && model_is_stopped(job) && model_own_class(job) == CLASS_WORK) return true;
    }
    return batch->row.discarded > 0;
}

/* --- The batch --- */

void model_reopen(struct model_batch *batch)
{
    for (; batch->may_reopen; batch = batch->outer) {
        batch->may_reopen = false;
        batch->row.state = BATCH_CLOSED;
        batch->row.ended_ms = 0;
        if (batch->outer == NULL || batch->outer->deleted) return;
        if (model_batch_is_final(batch->outer)) return;
        model_member_returns(batch->outer, &batch->row.id);
    }
}

/* Returns true if the failed batch or job @id has failed because of a job that is within its retention. */
/* NOLINTNEXTLINE(misc-no-recursion): *steps bounds the depth */
static bool can_be_repaired(const struct model *model, struct kth_id id, unsigned *steps)
{
    if ((*steps)++ >= REPAIR_STEPS_MAX) return false;
    const struct model_batch *batch = model_batch_find(model, &id);
    if (batch != NULL) {
        for (unsigned i = 0; i < model->job_count && batch->may_reopen; i++) {
            const struct model_job *member = model->jobs[i];
            if (member->batch == batch && !member->gone && model_has_failed(member) &&
                !member->kept.is_overdue) {
                return true;
            }
        }
        for (unsigned i = 0; i < batch->row.failed_count && batch->may_reopen; i++) {
            if (can_be_repaired(model, batch->row.failed[i].id, steps)) return true;
        }
        return false;
    }
    const struct model_job *job = model_job_find(model, &id);
    if (job == NULL || !model_has_failed(job)) return false;
    if (!model_is_stopped(job)) return !job->kept.is_overdue;
    return can_be_repaired(model, model_link_id(&job->link), steps);
}

void model_batch_remove(struct model *model, struct model_batch *batch)
{
    model_give_up_callback(model, batch);
    batch->deleted = true;
    batch->is_missed = model->level < 6;
}

void model_batch_expire(struct model *model, struct model_batch *batch)
{
    unsigned steps = 0;
    if (can_be_repaired(model, batch->row.id, &steps)) {
        batch->idle_since_ms = model->wall_ms;
    } else {
        model_batch_remove(model, batch);
    }
}
