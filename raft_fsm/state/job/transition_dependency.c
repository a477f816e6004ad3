#include "raft_fsm/state/transition_dependency.h"

#include "raft_fsm/job/job_errors.h"
#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_follow.h"
#include "raft_fsm/state/transition_queue.h"

/* The outcome of an upstream job, as its dependents see it. */
enum verdict { VERDICT_NONE, VERDICT_DONE, VERDICT_FAILED, VERDICT_GONE };

static enum verdict verdict_of(const struct fsm *fsm, const struct job *job)
{
    if (job->state == KTH_JOB_COMPLETED) return VERDICT_DONE;
    if (job_is_finished(job)) {
        return fsm_has(fsm, FEATURE_RETRY_WAITS) && job_is_held(job) ? VERDICT_NONE
                                                                     : VERDICT_FAILED;
    }
    if (job->state != JOB_GONE) return VERDICT_NONE;
    /* A removed job's record no longer has its final state. The job had completed if a complete
     * command ended its last lease. */
    return job->end == JOB_END_COMPLETE ? VERDICT_DONE : VERDICT_GONE;
}

uint64_t transition_dependency_pending(const struct fsm *fsm, struct slice options)
{
    struct job_after after;
    uint64_t pending = 0;
    if (!job_after_find(options, &after)) return 0;
    for (uint32_t i = 0; i < after.count; i++) {
        struct kth_id id = job_after_at(&after, i);
        uint32_t slot = job_table_find(&fsm->jobs, &id);
        if (slot == SLOT_NONE) continue;
        const struct job *job = job_at(&fsm->jobs, slot);
        enum verdict verdict = verdict_of(fsm, job);
        if (verdict == VERDICT_DONE || job->state == JOB_GONE) continue;
        if (verdict == VERDICT_FAILED && after.failed == JOB_AFTER_RUN) continue;
        pending |= (uint64_t)1 << i;
    }
    return pending;
}

/* Returns true if a dependent in @group, other than a follower, is ready to be processed. */
static bool is_ready(const struct fsm *fsm, uint32_t group, enum verdict verdict)
{
    const struct dependency_group *waiting = dependency_group_at(&fsm->dependencies, group);
    return verdict != VERDICT_NONE &&
           (waiting->count[DEPENDENTS_PLAIN] > 0 ||
            (waiting->count[DEPENDENTS_PATIENT] > 0 && verdict != VERDICT_FAILED));
}

/* Returns the list of @group to process next, or DEPENDENTS_LISTS if none is ready. Followers come
 * first, so that one of them takes a free key at once. */
static enum dependency_list ready_list(const struct fsm *fsm, uint32_t group)
{
    const struct dependency_group *waiting = dependency_group_at(&fsm->dependencies, group);
    const uint32_t *count = waiting->count;
    const struct job *job = job_at(&fsm->jobs, waiting->upstream - 1);
    if (count[DEPENDENTS_FOLLOWERS] > 0 && follow_has_ended(fsm, waiting->upstream - 1)) {
        return DEPENDENTS_FOLLOWERS;
    }
    if (count[DEPENDENTS_SUPERSEDED] > 0 && job->state >= KTH_JOB_COMPLETED) {
        return DEPENDENTS_SUPERSEDED;
    }
    if (count[DEPENDENTS_STOPPED] > 0 && !job_has_failed(job)) return DEPENDENTS_STOPPED;
    enum verdict verdict = verdict_of(fsm, job);
    if (is_ready(fsm, group, verdict)) {
        return count[DEPENDENTS_PLAIN] > 0 ? DEPENDENTS_PLAIN : DEPENDENTS_PATIENT;
    }
    bool is_final = verdict == VERDICT_DONE || verdict == VERDICT_GONE;
    return is_final && count[DEPENDENTS_UNMET] > 0 ? DEPENDENTS_UNMET : DEPENDENTS_LISTS;
}

/* Returns true if the job in @slot would unblock a dependent with the option @if_failed, but has yet to
 * process earlier dependents. A retried job must not overtake those dependents. */
static bool is_releasing(const struct fsm *fsm, uint32_t slot, uint8_t if_failed)
{
    const struct job *job = job_at(&fsm->jobs, slot);
    if (!fsm_has(fsm, FEATURE_RETRY_ORDER) || !job_is_finished(job)) return false;
    if (job->state != KTH_JOB_COMPLETED && if_failed != JOB_AFTER_RUN) return false;
    return transition_dependency_has(fsm, slot) &&
           is_ready(fsm, dependency_table_group(&fsm->dependencies, slot), verdict_of(fsm, job));
}

uint64_t transition_dependency_for_retry(const struct fsm *fsm, const struct job *job,
                                         bool is_strict)
{
    struct job_after after;
    uint64_t pending = 0;
    if (!job_after_find(job_payload(job).options, &after)) return 0;
    /* A stopped job no longer lists a failed dependency that an earlier retry has overridden. */
    const uint64_t needed = job_is_stopped(job) ? job->waits_for : UINT64_MAX;
    for (uint32_t i = 0; i < after.count; i++) {
        struct kth_id id = job_after_at(&after, i);
        uint32_t slot = job_table_find(&fsm->jobs, &id);
        if (slot == SLOT_NONE || kth_id_equal(&id, &job->id)) continue;
        const struct job *upstream = job_at(&fsm->jobs, slot);
        /* A newer job has only reused the id, and waiting for it could form a cycle. An import
         * keeps the enqueue time, but not the seq. */
        if (upstream->seq > job->seq && upstream->inserted_ms > job->inserted_ms) continue;
        enum verdict verdict = verdict_of(fsm, upstream);
        bool counts_failure = verdict == VERDICT_FAILED && is_strict && (needed >> i & 1) != 0;
        if (verdict == VERDICT_NONE || counts_failure || is_releasing(fsm, slot, after.failed)) {
            pending |= (uint64_t)1 << i;
        }
    }
    return pending;
}

uint32_t transition_dependency_failed(const struct fsm *fsm, const struct job *job)
{
    struct job_after after;
    if ((job->flags & JOB_FLAG_WAITS) == 0 || !job_after_find(job_payload(job).options, &after) ||
        after.failed != JOB_AFTER_CANCEL) {
        return SLOT_NONE;
    }
    for (uint32_t i = 0; i < after.count; i++) {
        if ((job->waits_for >> i & 1) == 0) continue;
        const struct kth_id id = job_after_at(&after, i);
        uint32_t slot = job_table_find(&fsm->jobs, &id);
        if (verdict_of(fsm, job_at(&fsm->jobs, slot)) == VERDICT_FAILED) return slot;
    }
    return SLOT_NONE;
}

/* Returns the rank of the dependents of @job among those of other jobs. Replaced jobs end from the newest
 * to the oldest, so the one that ended last goes first. A load reverses their seqs. */
static uint64_t rank_of(const struct job *job)
{
    const uint64_t middle = UINT64_C(1) << 63;
    return job_is_finished(job) && job->kept.is_superseded ? middle - job->order
                                                           : middle + job->seq;
}

/* Updates whether the dependents of the job in slot @upstream are ready to be processed. */
static void refresh(struct fsm *fsm, uint32_t upstream, uint32_t group)
{
    dependency_table_ready(&fsm->dependencies, group, rank_of(job_at(&fsm->jobs, upstream)),
                           ready_list(fsm, group) != DEPENDENTS_LISTS);
}

/* Adds @edge, which leads from the job @id. Returns false if that job does not exist. */
static bool add_edge(struct fsm *fsm, const struct kth_id *id, struct dependency_edge edge)
{
    uint32_t upstream = job_table_find(&fsm->jobs, id);
    if (upstream == SLOT_NONE) return false;
    edge.upstream = upstream + 1;
    dependency_table_add(&fsm->dependencies, &edge);
    refresh(fsm, upstream, dependency_table_group(&fsm->dependencies, upstream));
    return true;
}

/* Returns the list for the edge of @job with @link, or DEPENDENTS_LISTS if it has no such edge. */
static enum dependency_list list_of(const struct job *job, const struct job_link *link)
{
    if (kth_id_is_zero(&link->id) || link->kind == LINK_BATCH) return DEPENDENTS_LISTS;
    if (job_is_finished(job)) return link->resumes ? DEPENDENTS_STOPPED : DEPENDENTS_LISTS;
    return link_is_superseded(link) ? DEPENDENTS_SUPERSEDED : DEPENDENTS_FOLLOWERS;
}

bool transition_dependency_index(struct fsm *fsm, uint32_t slot)
{
    const struct job *job = job_at(&fsm->jobs, slot);
    struct dependency_edge edge = {.dependent = slot, .list = DEPENDENTS_LISTS};
    struct job_link link;
    struct job_after after;
    if (job_link_of(job, &link)) edge.list = (uint8_t)list_of(job, &link);
    if (edge.list != DEPENDENTS_LISTS && !add_edge(fsm, &link.id, edge)) return false;
    if (job->waits_for == 0 || !job_after_find(job_payload(job).options, &after)) return true;
    edge.list = after.failed == JOB_AFTER_WAIT ? DEPENDENTS_PATIENT : DEPENDENTS_PLAIN;
    if (job_is_finished(job)) edge.list = DEPENDENTS_UNMET;
    /* NOLINTNEXTLINE(bugprone-too-small-loop-variable): the count is at most KTH_AFTER_MAX */
    for (; edge.place < after.count; edge.place++) {
        const struct kth_id id = job_after_at(&after, edge.place);
        if ((job->waits_for >> edge.place & 1) != 0 && !add_edge(fsm, &id, edge)) return false;
    }
    return true;
}

static void remove_edge(struct fsm *fsm, uint32_t edge)
{
    uint32_t upstream = dependency_edge_at(&fsm->dependencies, edge)->upstream - 1;
    dependency_table_remove(&fsm->dependencies, edge);
    transition_dependency_moved(fsm, upstream);
}

static void leave(struct fsm *fsm, uint32_t slot, unsigned lists)
{
    uint32_t edge;
    while ((edge = dependency_table_edge(&fsm->dependencies, slot, lists)) != SLOT_NONE) {
        remove_edge(fsm, edge);
    }
}

void transition_dependency_leave(struct fsm *fsm, uint32_t slot)
{
    leave(fsm, slot, DEPENDENTS_ALL);
}

void transition_dependency_leave_list(struct fsm *fsm, uint32_t slot, enum dependency_list list)
{
    leave(fsm, slot, 1u << list);
}

bool transition_dependency_has(const struct fsm *fsm, uint32_t slot)
{
    return !dependency_table_empty(&fsm->dependencies) &&
           dependency_table_group(&fsm->dependencies, slot) != SLOT_NONE;
}

uint32_t transition_dependency_count(const struct fsm *fsm, uint32_t slot, unsigned lists)
{
    const struct dependency_table *graph = &fsm->dependencies;
    uint32_t group =
        dependency_table_empty(graph) ? SLOT_NONE : dependency_table_group(graph, slot);
    uint32_t count = 0;
    for (unsigned list = 0; list < DEPENDENTS_LISTS && group != SLOT_NONE; list++) {
        if ((lists >> list & 1) != 0) count += dependency_group_at(graph, group)->count[list];
    }
    return count;
}

uint32_t transition_dependency_first(const struct fsm *fsm, uint32_t slot,
                                     enum dependency_list list)
{
    const struct dependency_table *graph = &fsm->dependencies;
    uint32_t group = dependency_table_group(graph, slot);
    if (group == SLOT_NONE) return SLOT_NONE;
    uint32_t edge = dependency_group_at(graph, group)->list[list].first;
    return edge == SLOT_NONE ? SLOT_NONE : dependency_edge_at(graph, edge)->dependent;
}

void transition_dependency_moved(struct fsm *fsm, uint32_t slot)
{
    uint32_t group = dependency_table_group(&fsm->dependencies, slot);
    if (group != SLOT_NONE) refresh(fsm, slot, group);
}

/* Applies the outcome of a dependency to the waiting or cancelled dependent of the edge in @slot. */
static void settle_dependency(struct fsm *fsm, uint32_t slot, enum verdict verdict)
{
    const struct dependency_edge edge = *dependency_edge_at(&fsm->dependencies, slot);
    struct job_after after;
    bool names = job_after_find(job_payload(job_at(&fsm->jobs, edge.dependent)).options, &after);
    KTH_ASSERT(names);
    bool is_met = verdict == VERDICT_DONE || after.failed == JOB_AFTER_RUN;
    if (edge.list == DEPENDENTS_UNMET) {
        remove_edge(fsm, slot);
        transition_forget_dependency(fsm, edge.dependent, edge.place);
        if (!is_met) {
            transition_end_link(fsm, edge.dependent, &(struct job_link){.kind = LINK_NEEDS});
        }
    } else if (is_met) {
        remove_edge(fsm, slot);
        transition_dependency_met(fsm, edge.dependent, edge.place);
    } else {
        transition_stop(fsm, edge.dependent, edge.upstream - 1, LINK_NEEDS);
    }
}

/* Resumes the stopped job in @slot, unless its cause was removed without completing. */
static void settle_stopped(struct fsm *fsm, uint32_t slot, enum verdict verdict)
{
    struct job_link link = {.kind = LINK_NEEDS};
    (void)job_link_of(job_at(&fsm->jobs, slot), &link);
    if (verdict == VERDICT_GONE) {
        transition_end_link(fsm, slot, &(struct job_link){.kind = link.kind});
    } else {
        transition_retry(fsm, slot, false, true);
    }
}

/* Processes the next dependent in @group, which removes its edge. A restart goes before the other
 * followers, because it has the newest arguments. */
static void process_next_dependent(struct fsm *fsm, uint32_t group)
{
    const struct dependency_group *waiting = dependency_group_at(&fsm->dependencies, group);
    const enum dependency_list list = ready_list(fsm, group);
    KTH_ASSERT(list != DEPENDENTS_LISTS);
    uint32_t upstream = waiting->upstream - 1;
    uint32_t edge = waiting->list[list].first;
    uint32_t next = dependency_edge_at(&fsm->dependencies, edge)->dependent;
    enum verdict verdict = verdict_of(fsm, job_at(&fsm->jobs, upstream));
    uint32_t restart = list == DEPENDENTS_FOLLOWERS ? follow_restart_of(fsm, upstream) : SLOT_NONE;
    if (restart != SLOT_NONE) next = restart;
    if (verdict == VERDICT_GONE && list < DEPENDENTS_STOPPED &&
        queue_purge_selects(fsm, job_at(&fsm->jobs, next))) {
        transition_cancel(fsm, next); /* The purge may have removed that job. */
    } else if (list == DEPENDENTS_FOLLOWERS || list == DEPENDENTS_SUPERSEDED) {
        follow_settle(fsm, next, upstream);
    } else if (list == DEPENDENTS_STOPPED) {
        settle_stopped(fsm, next, verdict);
    } else {
        settle_dependency(fsm, edge, verdict);
    }
}

uint32_t transition_dependency_work(struct fsm *fsm, uint32_t work)
{
    uint32_t moved = 0;
    while (moved < work && fsm->dependencies.ready.count > 0) {
        process_next_dependent(fsm, timer_heap_first(&fsm->dependencies.ready)->slot);
        moved++;
    }
    return moved;
}
