/* model_retry.c - The model's retry of a job, by an operator or by a resume. */
#include "raft_fsm/command/job_options.h"
#include "tests/model/model_links.h"

bool model_retry_is_blocked(const struct model *model, const struct model_job *job)
{
    struct job_occurrence occurrence;
    struct model_job *holder = model_key_rival(model, job);
    if (holder == NULL) return false;
    if (model->level < 10 || model_is_message(job)) return true;
    if (model->level >= 11) return job_occurrence_find(model_slice(job->view.options), &occurrence);
    return !model_is_unfinished(job->batch) || !model_follow_link(model, job, holder).exists;
}

/* Returns the link of a replaced @job to its successor, unless the retry overrides that link. */
static struct model_link successor_link(const struct model *model, const struct model_job *job,
                                        bool is_strict)
{
    const struct kth_id id = model_link_id(&job->link);
    struct model_job *successor = model_find_any(model, &id);
    if (successor == NULL || successor->gone ||
        (!job->link.resumes && model_may_wait_for(model, successor, job))) {
        return is_strict ? model_link_to(NULL, LINK_REPLACED) : MODEL_NO_LINK;
    }
    bool is_overridden = !is_strict && model_has_failed(successor) && !model_is_replaced(successor);
    return is_overridden ? MODEL_NO_LINK : model_link_to(successor, LINK_REPLACED);
}

/* Returns the link to what has stopped or replaced @job, if that still applies after the retry. */
static struct model_link kept_link(const struct model *model, const struct model_job *job,
                                   bool is_strict)
{
    const struct model_link old = job->link;
    struct model_batch *batch = model_preventing_batch(model, job);
    if (is_strict && batch != NULL) return model_callback_link(batch);
    if (!old.exists) return MODEL_NO_LINK;
    if (old.kind == LINK_REPLACED) return successor_link(model, job, is_strict);
    if (old.kind == LINK_BATCH || old.kind == LINK_NEEDS) {
        return is_strict && old.job == NULL ? old : MODEL_NO_LINK;
    }
    if (!old.resumes || old.job->gone || model_has_failed(old.job)) return MODEL_NO_LINK;
    if (model_is_follower(old.job)) return MODEL_NO_LINK;
    if (old.kind == LINK_DISPLACED) return model_link_to(old.job, LINK_DISPLACED);
    return model_follow_link(model, job, old.job);
}

/* Gives the finished @job its unique key back, or else a link to the key's holder. */
static void regain_key(struct model *model, struct model_job *job)
{
    struct model_job *holder = model_key_rival(model, job);
    if (holder == NULL) {
        job->link = MODEL_NO_LINK;
        model_key_regain(model, job);
    } else if (model->level >= 11 && model_key_yields(model, holder)) {
        job->link = model_link_to(NULL, LINK_SHARES);
    } else {
        job->link = model_follow_link(model, job, holder);
        if (!job->link.exists) model_lose_key(model, job);
    }
}

/* Decides what the finished @job waits for after its retry. */
static void wait_anew(struct model *model, struct model_job *job, bool is_strict)
{
    struct model_link link = MODEL_NO_LINK;
    if (model->level >= 11) {
        is_strict = is_strict && job->view.state == KTH_JOB_CANCELLED;
        link = kept_link(model, job, is_strict);
    }
    bool has_dependencies = model->level >= 5 && link.kind != LINK_REPLACED;
    uint64_t waits = has_dependencies ? model_chain_unfinished(model, job, is_strict) : 0;
    if (link.exists) {
        job->link = link;
    } else {
        regain_key(model, job);
    }
    model_chain_wait(model, job, waits);
}

/* Cancels the retried @job, which had the class @as, if its cause has still failed. */
static void stop_again(struct model *model, struct model_job *job, enum model_class as)
{
    const struct model_link link = job->link;
    if (link.job != NULL) {
        if (model_has_failed(link.job)) model_follow_settle(model, job);
    } else if (link.exists && link.kind == LINK_SHARES) {
        model_look_up_key(model, job);
    } else if (link.exists) {
        model_cancel_as(model, job, as, link);
    }
    struct model_job *failed = model_chain_failed(job);
    if (failed != NULL) model_stop(model, job, failed, LINK_NEEDS);
}

static bool lifts_expiry(const struct model *model, const struct model_job *job, bool is_strict)
{
    if (model->level < 11 || model_is_message(job)) return true;
    return !is_strict && model_expires_at_ms(job) <= model->wall_ms;
}

void model_retry_job(struct model *model, struct model_job *job, bool keep_attempts, bool is_strict)
{
    const enum model_class as = model_own_class(job);
    bool keeps_delay =
        is_strict && model_is_stopped(job) && job->view.available_at_ms > model->wall_ms;
    if (job->view.state >= KTH_JOB_COMPLETED) {
        wait_anew(model, job, is_strict);
        memset((void *)job->copies, 0, sizeof(job->copies));
        job->duplicate_of = (struct kth_id){{0}};
        if (!keep_attempts) job->view.attempts = 0;
        job->started = false;
        if (lifts_expiry(model, job, is_strict)) model_remove_option(model, job, JOB_OPTION_EXPIRY);
        model_restart_retention(model, job);
    }
    job->crashes = 0;
    job->view.completed_at_ms = 0;
    job->view.cancelled_at_ms = 0;
    job->view.discarded_at_ms = 0;
    job->due = false;
    bool waits = job->waits != 0 || job->link.exists;
    if (waits) job->retry_seq = ++model->seq;
    if (!keeps_delay) job->view.available_at_ms = waits ? 0 : model->wall_ms;
    model_move(model, job, KTH_EVENT_RETRIED,
               waits || keeps_delay ? KTH_JOB_SCHEDULED : KTH_JOB_AVAILABLE, 0);
    if (waits && model->level >= 11) stop_again(model, job, as);
}
