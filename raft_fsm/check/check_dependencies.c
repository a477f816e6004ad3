#include "raft_fsm/check/check_parts.h"
#include "raft_fsm/job/job_errors.h"

/* Checks the pending dependencies of @job, and adds their number to *@pairs. */
static const char *check_waiting(const struct fsm *fsm, const struct job *job, uint64_t *pairs)
{
    struct job_after after;
    if (!job_after_find(job_payload(job).options, &after)) {
        return "a waiting job has no dependencies";
    }
    for (uint32_t i = 0; i < KTH_AFTER_MAX; i++) {
        if ((job->waits_for >> i & 1) == 0) continue;
        if (i >= after.count) return "a job waits for more jobs than it names";
        struct kth_id id = job_after_at(&after, i);
        if (job_table_find(&fsm->jobs, &id) == SLOT_NONE) {
            return "a job waits for a dependency that does not exist";
        }
        (*pairs)++;
    }
    return NULL;
}

/* Checks that a list's edges belong to the group's upstream job and are in order. */
static const char *check_list(const struct fsm *fsm, const struct dependency_group *group,
                              bool awaits_retry, uint64_t *edges)
{
    struct slot_links links = dependency_edge_links(&fsm->dependencies);
    const struct kth_id *upstream = &job_at(&fsm->jobs, group->upstream - 1)->id;
    uint32_t count = 0;
    uint64_t seq = 0;
    uint32_t at = group->list[awaits_retry].first;
    for (; at != SLOT_NONE; at = slot_list_next(links, at)) {
        const struct dependency_edge *edge = dependency_edge_at(&fsm->dependencies, at);
        const struct job *dependent = job_at(&fsm->jobs, edge->dependent);
        struct job_after after;
        if ((dependent->flags & JOB_FLAG_WAITS) == 0 ||
            (dependent->waits_for >> edge->place & 1) == 0 ||
            !job_after_find(job_payload(dependent).options, &after)) {
            return "a dependency edge leads to a job that is not waiting";
        }
        struct kth_id id = job_after_at(&after, edge->place);
        if (!kth_id_equal(&id, upstream) || (after.failed == JOB_AFTER_WAIT) != awaits_retry) {
            return "a dependency edge does not match the dependent's options";
        }
        if (job_dependent_seq(dependent) < seq) return "the dependents of a job are out of order";
        if (count++ > group->count[awaits_retry]) return "a list of dependents has a cycle";
        seq = job_dependent_seq(dependent);
    }
    *edges += count;
    return count == group->count[awaits_retry] ? NULL : "the number of dependents is wrong";
}

static const char *check_group(const struct fsm *fsm, uint32_t slot, uint64_t *edges)
{
    const struct dependency_group *group = dependency_group_at(&fsm->dependencies, slot);
    const struct job *job = job_at(&fsm->jobs, group->upstream - 1);
    const uint32_t *place = chunks_at(&fsm->dependencies.group_side, slot);
    bool ended = job_is_finished(job) || job->state == JOB_GONE;
    if (fsm_has(fsm, FEATURE_RETRY_WAITS) && job_is_held(job)) ended = false;
    bool failed = ended && job->state != KTH_JOB_COMPLETED && job->state != JOB_GONE;
    bool ready = ended && (!failed || group->count[0] > 0);
    if (group->count[0] + group->count[1] == 0) return "a group of dependents is empty";
    if (dependency_table_group(&fsm->dependencies, group->upstream - 1) != slot) {
        return "a group of dependents is not found by its upstream job";
    }
    if (ready != (*place != 0)) return "the ready heap is wrong for a group of dependents";
    const char *why = check_list(fsm, group, false, edges);
    return why != NULL ? why : check_list(fsm, group, true, edges);
}

const char *check_dependencies(const struct fsm *fsm)
{
    uint64_t pairs = 0;
    uint64_t edges = 0;
    const char *why = NULL;
    for (uint32_t slot = 0; slot < fsm->jobs.records.slot_count && why == NULL; slot++) {
        const struct job *job = pages_peek(&fsm->jobs.records, slot);
        if (job == NULL || (job->flags & JOB_FLAG_WAITS) == 0) continue;
        why = check_waiting(fsm, job, &pairs);
    }
    for (uint32_t slot = 0; slot < fsm->dependencies.groups.slot_count && why == NULL; slot++) {
        const struct dependency_group *group = pages_peek(&fsm->dependencies.groups, slot);
        if (group != NULL && group->upstream != 0) why = check_group(fsm, slot, &edges);
    }
    if (why != NULL) return why;
    if (pairs != edges || edges != fsm->dependencies.edges.used) {
        return "the number of dependency edges is wrong";
    }
    return NULL;
}
