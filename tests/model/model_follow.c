/* model_follow.c - The model's followers, which wait for the holder of their unique key. */
#include <stdio.h>

#include "raft_fsm/command/job_options.h"
#include "tests/model/model_links.h"

struct model_job *model_restart_of(const struct model *model, const struct model_job *holder)
{
    struct model_job *last = NULL;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (job->link.job != holder || model_link_edge(job) != EDGE_FOLLOWER) continue;
        if (last == NULL || model_edge_order(job) > model_edge_order(last)) last = job;
    }
    return last != NULL && model_is_restart(last) ? last : NULL;
}

/* Returns true if @newer has asked to replace the older @job. */
static bool replaces(const struct model *model, const struct model_job *newer,
                     const struct model_job *job)
{
    return model->level >= 11 && newer->view.seq > job->view.seq &&
           model_wants_to_replace(model_slice(newer->view.options));
}

struct model_link model_follow_link(const struct model *model, const struct model_job *job,
                                    struct model_job *holder)
{
    struct model_job *restart = model_restart_of(model, holder);
    struct model_job *target = restart != NULL ? restart : holder;
    if (model_may_wait_for(model, target, job)) return MODEL_NO_LINK;
    if (!replaces(model, job, target) || model_key_is_timed(target)) {
        return model_link_to(target,
                             model_key_is_stopping(model, target) ? LINK_RESTART : LINK_SHARES);
    }
    bool is_near = slice_equal(model_slice(job->view.queue), model_slice(target->view.queue));
    return model_link_to(target,
                         is_near && model_holds_key(model, target) ? LINK_PREEMPTS : LINK_RESTART);
}

bool model_is_busy(const struct model_job *holder)
{
    return holder->view.state == KTH_JOB_EXECUTING ||
           (holder->checkpoint.size > 0 && !model_is_follower(holder));
}

/* Returns true if the follower @job, which may be NULL, replaces the unfinished @holder now. */
static bool preempts(const struct model_job *job, const struct model_job *holder)
{
    return job != NULL && job->link.kind == LINK_PREEMPTS && job->link.job == holder &&
           !model_is_busy(holder);
}

bool model_follow_has_ended(const struct model *model, const struct model_job *holder)
{
    if (holder->view.state >= KTH_JOB_COMPLETED) return true;
    if (model_is_restart(holder)) return false;
    return model_key_yields(model, holder) || preempts(model_restart_of(model, holder), holder);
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

/* Gives the follower @job @link instead of its old link. Without a link, its wait may end. */
static void wait_again(struct model *model, struct model_job *job, struct model_link link)
{
    job->link = link;
    if (model_waits(job)) {
        job->retry_seq = ++model->seq;
        job->order = ++model->order;
    } else {
        model_end_wait(model, job);
    }
}

static void complete(struct model *model, struct model_job *job, const struct model_job *holder)
{
    if (model->level >= 11 && job->waits != 0) {
        wait_again(model, job, model_link_to(NULL, LINK_SHARES));
        return;
    }
    job->view.token = ++model->token;
    job->view.result = holder->view.result;
    job->checkpoint = slice_of(NULL, 0);
    model_lease_end(job, VERB_COMPLETE);
    model->totals.completed_total++;
    model_move(model, job, KTH_EVENT_COMPLETED, KTH_JOB_COMPLETED, 0);
}

static void stop_as_duplicate(struct model *model, struct model_job *job, struct model_job *holder,
                              enum link_kind kind)
{
    if (model->level >= 11) {
        model_stop(model, job, holder, kind);
    } else {
        model_cancel(model, job);
    }
    model_mark_duplicate(model, job, holder);
}

void model_lose_key(struct model *model, struct model_job *job)
{
    model_remove_option(model, job, JOB_OPTION_NAMESPACE);
    model_remove_option(model, job, JOB_OPTION_UNIQUE);
    if (model_is_follower(job)) wait_again(model, job, MODEL_NO_LINK);
}

/* Gives the follower @job the key of @holder, which may be NULL. */
static void take_key(struct model *model, struct model_job *job, struct model_job *holder)
{
    bool hands_over =
        holder != NULL && model->level >= 11 && holder->view.state < KTH_JOB_COMPLETED;
    if (holder != NULL && !hands_over) model_key_replace(model, holder);
    if (hands_over) holder->displaced = true;
    model_key_take(model, job);
    wait_again(model, job, MODEL_NO_LINK);
    if (!hands_over) return;
    model_hand_over(model, holder, job,
                    replaces(model, job, holder) ? LINK_REPLACED : LINK_DISPLACED);
}

void model_look_up_key(struct model *model, struct model_job *job)
{
    struct model_job *holder = model_key_holder_for(model, job);
    bool yields = holder != NULL && model_key_yields(model, holder);
    bool is_waiting = holder != NULL && holder->view.state < KTH_JOB_COMPLETED;
    if (yields && is_waiting && replaces(model, holder, job) &&
        !model_may_wait_for(model, holder, job)) {
        /* An older job cannot stand for this dead letter, so it waits for the redrive. */
        wait_again(model, job, model_link_to(holder, LINK_DISPLACED));
    } else if (holder == NULL || yields || (is_waiting && preempts(job, holder))) {
        take_key(model, job, holder);
    } else if (holder->view.state == KTH_JOB_COMPLETED) {
        complete(model, job, holder);
    } else if (!is_waiting) {
        stop_as_duplicate(model, job, holder, LINK_SHARES);
    } else {
        const struct model_link link = model_follow_link(model, job, holder);
        if (link.exists) {
            wait_again(model, job, link);
        } else {
            model_lose_key(model, job);
        }
    }
}

/* Returns the job that has replaced @ended, if the superseded @job can wait for it, or else NULL. */
static struct model_job *next_successor(const struct model *model, const struct model_job *job,
                                        const struct model_job *ended)
{
    if (model_link_edge(job) != EDGE_SUPERSEDED || !model_is_replaced(ended)) return NULL;
    const struct kth_id id = model_link_id(&ended->link);
    struct model_job *next = model_find_any(model, &id);
    if (next == NULL || next->gone_no != 0) return NULL;
    return model_may_wait_for(model, next, job) ? NULL : next;
}

void model_follow_settle(struct model *model, struct model_job *job)
{
    struct model_job *ended = job->link.job;
    struct model_job *next = next_successor(model, job, ended);
    bool is_superseded = model_link_edge(job) == EDGE_SUPERSEDED;
    uint8_t outcome = ended->gone ? 0 : ended->view.state;
    if (outcome == KTH_JOB_COMPLETED && (!model_is_restart(job) || model_key_is_timed(ended))) {
        complete(model, job, ended);
    } else if (next != NULL) {
        wait_again(model, job, model_link_to(next, job->link.kind));
    } else if (job->link.kind == LINK_REPLACED) {
        model_stop(model, job, ended, LINK_REPLACED);
    } else if (model->level >= 11 && outcome == KTH_JOB_DISCARDED && !model_is_restart(job) &&
               job->waits == 0) {
        stop_as_duplicate(model, job, ended, job->link.kind);
    } else {
        model_look_up_key(model, job);
    }
    job->kept.is_superseded = is_superseded;
}
