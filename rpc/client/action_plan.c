#include "rpc/client/action_plan.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/command/job_options.h"
#include "rpc/client/call_sequence.h"

#define DEPENDENCIES_MAX ((size_t)ACTION_PLAN_JOBS_MAX * KTH_AFTER_MAX)

bool action_plan_init(struct action_plan *plan, bool is_retry)
{
    if (is_retry) plan->dependencies = malloc(DEPENDENCIES_MAX * sizeof *plan->dependencies);
    return !is_retry || plan->dependencies != NULL;
}

void action_plan_release(struct action_plan *plan)
{
    free(plan->dependencies);
}

void action_plan_set(struct action_plan *plan, size_t row, const struct kth_job *job)
{
    struct job_after after;
    plan->jobs[row] = (struct planned_job){.id = job->id, .group = call_sequence_group(job)};
    if (plan->dependencies == NULL || job->state < KTH_JOB_CANCELLED) return;
    if (!job_after_find(slice_of(job->options.data, job->options.size), &after)) return;
    for (uint32_t i = 0; i < after.count && i < KTH_AFTER_MAX; i++) {
        plan->dependencies[plan->dependency_count++] =
            (struct planned_dependency){.id = job_after_at(&after, i), .dependent = (uint32_t)row};
    }
}

size_t action_plan_find(const struct action_plan *plan, const struct kth_id *id)
{
    size_t at = 0;
    while (at < plan->count && memcmp(plan->jobs[at].id.bytes, id->bytes, KTH_ID_BYTES) != 0) {
        at++;
    }
    return at;
}

/* Moves each dependent to a wave after its dependencies. Returns true if any job has changed. */
static bool raise_waves(struct action_plan *plan)
{
    bool has_changed = false;
    for (size_t i = 0; i < plan->dependency_count; i++) {
        if (plan->dependencies[i].row == plan->count) continue;
        struct planned_job *first = &plan->jobs[plan->dependencies[i].row];
        struct planned_job *then = &plan->jobs[plan->dependencies[i].dependent];
        if (first->wave == 0) first->wave = 1;
        has_changed |= then->wave <= first->wave || (first->is_deferred && !then->is_deferred);
        if (then->wave <= first->wave) then->wave = first->wave + 1;
        then->is_strict = true;
        then->is_deferred |= first->is_deferred;
    }
    return has_changed;
}

/* Waves 0 and 1 wait for no dependency, so they are sent together in the order of their rows. */
static uint64_t rank_of(const struct planned_job *job)
{
    return (uint64_t)(job->wave > 1 ? job->wave : 1) * ACTION_PLAN_JOBS_MAX + job->row;
}

static int compare_jobs(const void *a, const void *b)
{
    return (rank_of(a) > rank_of(b)) - (rank_of(a) < rank_of(b));
}

void action_plan_sort(struct action_plan *plan)
{
    bool is_sorted = true;
    for (size_t i = 0; i < plan->dependency_count; i++) {
        struct planned_dependency *edge = &plan->dependencies[i];
        edge->row = (uint32_t)action_plan_find(plan, &edge->id);
        if (edge->row < plan->count && edge->row > edge->dependent) is_sorted = false;
    }
    /* The rounds are limited, because the reuse of a deleted job's id can form a cycle. */
    for (size_t round = 0; round < plan->count; round++) {
        if (!raise_waves(plan)) break;
    }
    size_t kept = 0;
    for (size_t i = 0; i < plan->count; i++) {
        plan->jobs[i].row = (uint32_t)i;
        if (!plan->jobs[i].is_deferred) plan->jobs[kept++] = plan->jobs[i];
    }
    plan->count = kept;
    plan->dependency_count = 0;
    if (!is_sorted) qsort(plan->jobs, plan->count, sizeof plan->jobs[0], compare_jobs);
}
