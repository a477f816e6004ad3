/* model_hand_over.c - The model's waiting jobs that lose their unique key to another job. No run
 * supersedes one key 100 times, so the limit on the postponement by `replace` is left to a scenario. */
#include "raft_fsm/command/job_options.h"
#include "tests/model/model_links.h"

#define REPLACEMENTS_MAX 128u

bool model_is_awaited(const struct model *model, const struct model_job *job)
{
    return model_has_dependents(model, job, EDGES_ALL & ~EDGES_FOLLOWING) ||
           model_is_unfinished(job->batch);
}

/* Returns the first job that has lost its key to @job and still waits, or NULL. */
static struct model_job *first_superseded(const struct model *model, const struct model_job *job)
{
    struct model_job *first = NULL;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *other = model->jobs[i];
        if (!model_depends_on(other, job, 1u << EDGE_SUPERSEDED)) continue;
        if (first == NULL || model_edge_order(other) < model_edge_order(first)) first = other;
    }
    return first;
}

static void become_follower(struct model *model, struct model_job *job, struct model_link link)
{
    if (link.kind == LINK_REPLACED) {
        job->waits = 0;
        model_remove_option(model, job, JOB_OPTION_EXPIRY);
    }
    job->link = link;
    job->due = false;
    job->holds = false;
    job->view.available_at_ms = 0;
    job->retry_seq = ++model->seq;
    model_move(model, job, KTH_EVENT_CHANGED, KTH_JOB_SCHEDULED, 0);
}

void model_hand_over(struct model *model, struct model_job *job, struct model_job *successor,
                     enum link_kind kind)
{
    if (kind == LINK_REPLACED && !model_is_awaited(model, job)) {
        model_cancel_as(model, job, CLASS_HISTORY, model_link_to(successor, LINK_REPLACED));
        return;
    }
    if (model_may_wait_for(model, successor, job)) {
        model_lose_key(model, job);
        return;
    }
    struct model_job *older = kind == LINK_DISPLACED ? first_superseded(model, job) : NULL;
    if (older != NULL && older->link.kind == LINK_DISPLACED && !model_is_awaited(model, older)) {
        model_cancel_as(model, older, CLASS_HISTORY, model_link_to(job, LINK_REPLACED));
    }
    become_follower(model, job, model_link_to(successor, kind));
}

/* Returns the id of the holder that has made the job @id a duplicate, if that is known, or else @id. */
static struct kth_id holder_or_self(const struct model *model, struct kth_id id)
{
    const struct model_job *named = model_find_any(model, &id);
    if (named == NULL || (named->gone && !named->is_dropped)) return id;
    return named->link.resumes || model_find_any(model, &named->duplicate_of) == NULL
               ? id
               : named->duplicate_of;
}

/* Returns the id of the job that stands for the job @id after any replacements. */
static struct kth_id successor_or_self(const struct model *model, struct kth_id id)
{
    const struct model_job *replaced = NULL;
    for (unsigned i = 0; i < REPLACEMENTS_MAX; i++) {
        const struct model_job *job = model_job_find(model, &id);
        if (job == NULL) break;
        if (!model_is_replaced(job) || !job->link.exists) return id;
        replaced = job;
        id = model_link_id(&job->link);
    }
    const struct model_job *holder =
        replaced == NULL ? NULL : model_key_holder_for(model, replaced);
    if (holder == NULL) return id;
    const struct model_job *restart = model_restart_of(model, holder);
    return (restart != NULL ? restart : holder)->view.id;
}

struct slice model_await_holders(struct model *model, struct slice options)
{
    struct job_after after;
    if (model->level < 10 || !job_after_find(options, &after)) return options;
    uint8_t *copy = model_alloc(model, options.size);
    memcpy(copy, options.data, options.size);
    for (uint32_t i = 0; i < after.count; i++) {
        const struct kth_id id =
            successor_or_self(model, holder_or_self(model, job_after_at(&after, i)));
        memcpy(copy + (after.ids - options.data) + (size_t)i * KTH_ID_BYTES, id.bytes,
               KTH_ID_BYTES);
    }
    return slice_of(copy, options.size);
}
