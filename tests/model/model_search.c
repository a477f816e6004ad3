/* model_search.c - The model's searches along dependencies and links, which prevent deadlocks. */
#include "tests/model/model_links.h"

#define SEARCH_MAX 128u

struct search {
    const struct model_job *jobs[SEARCH_MAX]; /* In breadth-first order. */
    unsigned count;
    bool is_partial;
    const struct model_job *wanted;
    bool is_found;
};

static void add(struct search *search, const struct model_job *job)
{
    for (unsigned i = 0; i < search->count; i++) {
        if (search->jobs[i] == job) return;
    }
    search->is_partial |= search->count == SEARCH_MAX;
    if (!search->is_partial) search->jobs[search->count++] = job;
}

static struct search downstream_of(const struct model *model, const struct model_job *job,
                                   unsigned edges)
{
    struct search search = {.jobs = {job}, .count = 1};
    for (unsigned i = 0; i < search.count; i++) {
        for (unsigned j = 0; j < model->job_count; j++) {
            if (model_depends_on(model->jobs[j], search.jobs[i], edges)) {
                add(&search, model->jobs[j]);
            }
        }
    }
    return search;
}

bool model_any_downstream(const struct model *model, const struct model_job *job, unsigned edges,
                          bool (*matches)(const struct model *model, const struct model_job *job))
{
    const struct search search = downstream_of(model, job, edges);
    for (unsigned i = 1; i < search.count; i++) {
        if (matches(model, search.jobs[i])) return true;
    }
    return search.is_partial;
}

static bool has_ended(const struct search *search)
{
    return search->is_found || search->is_partial;
}

static void reach(const struct model *model, struct search *search, struct kth_id id)
{
    const struct model_job *job = model_job_find(model, &id);
    search->is_found |= job == search->wanted;
    if (job != NULL && job->view.state != KTH_JOB_COMPLETED) add(search, job);
}

static void reach_dependencies(const struct model *model, struct search *search,
                               struct slice options)
{
    struct job_after after = {.count = 0};
    (void)job_after_find(options, &after);
    for (uint32_t i = 0; i < after.count; i++) {
        reach(model, search, job_after_at(&after, i));
    }
}

/* Reaches the members of @batch. The search gives up on a batch with inner batches. */
static void reach_members(const struct model *model, struct search *search,
                          const struct model_batch *batch)
{
    for (unsigned i = 0; i < model->batch_count; i++) {
        search->is_partial |= model->batches[i]->outer == batch && !model->batches[i]->deleted;
    }
    for (unsigned i = 0; i < model->job_count && !has_ended(search); i++) {
        const struct model_job *job = model->jobs[i];
        if (job->batch == batch && !job->gone) reach(model, search, job->view.id);
    }
}

static void search_upstream(const struct model *model, struct search *search)
{
    for (unsigned i = 0; i < search->count && !has_ended(search); i++) {
        const struct model_job *job = search->jobs[i];
        if (model_link_edge(job) != EDGE_NONE) reach(model, search, job->link.job->view.id);
        if (job->link.resumes && job->link.batch != NULL) {
            reach_members(model, search, job->link.batch);
        }
        reach_dependencies(model, search, model_slice(job->view.options));
    }
}

/* Returns true if a stopped callback job may wait for @job. */
static bool may_delay_callback(const struct model_job *job)
{
    const struct model_batch *batch = job->batch;
    return batch != NULL && !batch->deleted && (batch->is_prevented || batch->outer != NULL);
}

bool model_may_wait_for(const struct model *model, const struct model_job *from,
                        const struct model_job *job)
{
    struct search search = {.wanted = job};
    reach(model, &search, from->view.id);
    search_upstream(model, &search);
    if (search.is_found || !search.is_partial) return search.is_found;
    if (model->level < 11) return true;
    search = downstream_of(model, job, EDGES_ALL);
    for (unsigned i = 0; i < search.count; i++) {
        if (search.jobs[i] == from || may_delay_callback(search.jobs[i])) return true;
    }
    return search.is_partial;
}

bool model_would_wait_for(const struct model *model, struct slice options,
                          const struct model_job *job)
{
    struct search search = {.wanted = job};
    reach_dependencies(model, &search, options);
    if (model->level >= 11) search_upstream(model, &search);
    return search.is_found;
}
