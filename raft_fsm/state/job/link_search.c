#include "raft_fsm/state/link_search.h"

#include "raft_fsm/job/job_errors.h"
#include "raft_fsm/state/transition_batch.h"
#include "raft_fsm/state/transition_dependency.h"

static bool contains(const struct link_search *search, uint32_t slot)
{
    for (uint32_t i = 0; i < search->count; i++) {
        if (search->slots[i] == slot) return true;
    }
    return false;
}

static void add(struct link_search *search, uint32_t slot)
{
    if (contains(search, slot)) return;
    if (search->count == LINK_SEARCH_MAX) {
        search->is_partial = true;
    } else {
        search->slots[search->count++] = slot;
    }
}

/* --- Downstream --- */

static void add_list(const struct fsm *fsm, struct link_search *search,
                     const struct slot_list *list)
{
    const struct dependency_table *graph = &fsm->dependencies;
    for (uint32_t edge = list->first; edge != SLOT_NONE && !search->is_partial;
         edge = slot_list_next(dependency_edge_links(graph), edge)) {
        add(search, dependency_edge_at(graph, edge)->dependent);
        fsm_step(fsm, 1);
    }
}

void link_search_downstream(const struct fsm *fsm, uint32_t slot, unsigned lists,
                            struct link_search *search_out)
{
    search_out->slots[0] = slot;
    search_out->count = 1;
    search_out->is_partial = false;
    for (uint32_t i = 0; i < search_out->count && !search_out->is_partial; i++) {
        uint32_t group = dependency_table_group(&fsm->dependencies, search_out->slots[i]);
        for (unsigned list = 0; list < DEPENDENTS_LISTS && group != SLOT_NONE; list++) {
            if ((lists >> list & 1) == 0) continue;
            add_list(fsm, search_out, &dependency_group_at(&fsm->dependencies, group)->list[list]);
        }
    }
}

/* Returns true if a stopped callback job, to which no edge leads, may wait for @job. */
static bool may_delay_callback(const struct fsm *fsm, const struct job *job)
{
    if ((job->flags & JOB_FLAG_MEMBER) == 0) return false;
    uint32_t slot = transition_batch_of_any(fsm, job);
    if (slot == SLOT_NONE) return false;
    const struct batch *batch = batch_at(&fsm->batches, slot);
    return (batch->flags & BATCH_PREVENTED) != 0 || !kth_id_is_zero(&batch->outer);
}

static bool may_be_downstream(const struct fsm *fsm, const struct kth_id *id,
                              const struct kth_id *upstream)
{
    struct link_search search;
    uint32_t slot = job_table_find(&fsm->jobs, upstream);
    if (slot == SLOT_NONE) return false;
    link_search_downstream(fsm, slot, DEPENDENTS_ALL, &search);
    for (uint32_t i = 0; i < search.count; i++) {
        const struct job *job = job_at(&fsm->jobs, search.slots[i]);
        if (kth_id_equal(&job->id, id) || may_delay_callback(fsm, job)) return true;
    }
    return search.is_partial;
}

/* --- Upstream --- */

struct upstream_search {
    const struct kth_id *wanted;
    bool is_found;
    struct link_search jobs; /* Those that have not completed. */
};

static bool has_ended(const struct upstream_search *search)
{
    return search->is_found || search->jobs.is_partial;
}

static void reach(const struct fsm *fsm, struct upstream_search *search, const struct kth_id *id)
{
    search->is_found |= kth_id_equal(id, search->wanted);
    if (has_ended(search)) return;
    uint32_t slot = job_table_find(&fsm->jobs, id);
    uint8_t state = slot == SLOT_NONE ? JOB_GONE : job_at(&fsm->jobs, slot)->state;
    if (state != JOB_GONE && state != KTH_JOB_COMPLETED) add(&search->jobs, slot);
}

static void reach_dependencies(const struct fsm *fsm, struct upstream_search *search,
                               struct slice options)
{
    struct job_after after = {.count = 0};
    (void)job_after_find(options, &after);
    fsm_step(fsm, 1 + after.count);
    for (uint32_t place = 0; place < after.count; place++) {
        const struct kth_id upstream = job_after_at(&after, place);
        reach(fsm, search, &upstream);
    }
}

static void reach_members(const struct fsm *fsm, struct upstream_search *search,
                          const struct kth_id *batch)
{
    uint32_t slot = batch_table_find(&fsm->batches, batch);
    if (slot == SLOT_NONE) return;
    const struct batch_side *side = batch_side_at(&fsm->batches, slot);
    if (side->batch_count > 0 || side->job_count > LINK_SEARCH_MAX) search->jobs.is_partial = true;
    for (uint32_t at = side->jobs.first; at != SLOT_NONE && !has_ended(search);
         at = slot_list_next(batch_job_links(&fsm->batches), at)) {
        reach(fsm, search, &job_at(&fsm->jobs, at)->id);
    }
}

static void search_upstream(const struct fsm *fsm, struct upstream_search *search)
{
    for (uint32_t i = 0; i < search->jobs.count && !has_ended(search); i++) {
        const struct job *job = job_at(&fsm->jobs, search->jobs.slots[i]);
        struct job_link link;
        if (job_link_of(job, &link) && (link.resumes || !job_is_finished(job))) {
            (link.kind == LINK_BATCH ? reach_members : reach)(fsm, search, &link.id);
        }
        reach_dependencies(fsm, search, job_payload(job).options);
    }
}

bool link_may_wait_for(const struct fsm *fsm, const struct kth_id *from, const struct kth_id *id)
{
    struct upstream_search search = {.wanted = id};
    reach(fsm, &search, from);
    search_upstream(fsm, &search);
    if (search.is_found || !search.jobs.is_partial) return search.is_found;
    return !fsm_has(fsm, FEATURE_HAND_OVERS) || may_be_downstream(fsm, from, id);
}

bool link_would_wait_for(const struct fsm *fsm, struct slice options, const struct kth_id *id)
{
    struct upstream_search search = {.wanted = id};
    reach_dependencies(fsm, &search, options);
    if (fsm_has(fsm, FEATURE_HAND_OVERS)) search_upstream(fsm, &search);
    return search.is_found;
}

/* --- Resumes --- */

static void add_if_failed(const struct fsm *fsm, struct link_search *search,
                          const struct kth_id *id)
{
    uint32_t slot = job_table_find(&fsm->jobs, id);
    const struct job *job = slot == SLOT_NONE ? NULL : job_at(&fsm->jobs, slot);
    if (job != NULL && job_has_failed(job) && !job_is_held(job)) add(search, slot);
}

/* Adds the failed dependencies that would stop @job after a resume. Returns the number of steps. */
static uint32_t add_failed_dependencies(const struct fsm *fsm, struct link_search *search,
                                        const struct job *job)
{
    struct job_after after;
    if (!job_after_find(job_payload(job).options, &after) || after.failed != JOB_AFTER_CANCEL) {
        return 0;
    }
    const uint64_t pending = transition_dependency_for_retry(fsm, job, true);
    for (uint32_t place = 0; place < after.count; place++) {
        const struct kth_id upstream = job_after_at(&after, place);
        if ((pending >> place & 1) != 0) add_if_failed(fsm, search, &upstream);
    }
    return after.count;
}

/* Returns false if the stopped job in @slot has expired, or needs a failed job that will not resume. */
static bool will_resume(const struct fsm *fsm, uint32_t slot, uint32_t *steps_left)
{
    struct link_search failed = {.slots = {slot}, .count = 1};
    for (uint32_t i = 0; i<failed.count && * steps_left> 0; i++) {
        const struct job *job = job_at(&fsm->jobs, failed.slots[i]);
        struct job_link link = {.resumes = false};
        (void)job_link_of(job, &link);
        uint32_t steps =
            1 + (link.kind == LINK_REPLACED ? 0 : add_failed_dependencies(fsm, &failed, job));
        fsm_step(fsm, steps);
        *steps_left -= steps < *steps_left ? steps : *steps_left;
        if (!link.resumes || link.kind == LINK_BATCH || job_has_expired(job, fsm->core.wall_ms)) {
            return false;
        }
        add_if_failed(fsm, &failed, &link.id);
    }
    return true;
}

uint32_t link_count_resuming(const struct fsm *fsm, uint32_t slot, uint32_t *steps_left)
{
    const struct dependency_table *graph = &fsm->dependencies;
    const struct job *job = job_at(&fsm->jobs, slot);
    uint32_t group = dependency_table_group(graph, slot);
    if (group == SLOT_NONE || job_has_failed(job) ||
        (!job_is_finished(job) && job_has_expired(job, fsm->core.wall_ms))) {
        return 0;
    }
    uint32_t count = dependency_group_at(graph, group)->count[DEPENDENTS_STOPPED];
    for (uint32_t edge = dependency_group_at(graph, group)->list[DEPENDENTS_STOPPED].first;
         edge != SLOT_NONE && *steps_left > 0;
         edge = slot_list_next(dependency_edge_links(graph), edge)) {
        count -= !will_resume(fsm, dependency_edge_at(graph, edge)->dependent, steps_left);
    }
    return count;
}
