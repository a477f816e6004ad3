#include "raft_fsm/state/transition_tombstone.h"

#include "raft_fsm/state/transition_queue.h"

bool tombstone_find(const struct fsm *fsm, const struct kth_id *id, struct tombstone *found_out)
{
    const struct tombstone *found = tombstone_table_find(&fsm->tombstones, id);
    if (found != NULL) {
        *found_out = *found;
        if (found->is_duplicate != 0) found_out->content_hash = found_out->token = 0;
        return true;
    }
    uint32_t slot = job_table_find(&fsm->jobs, id);
    if (slot == SLOT_NONE || job_at(&fsm->jobs, slot)->state != JOB_GONE) return false;
    const struct job *job = job_at(&fsm->jobs, slot);
    *found_out = (struct tombstone){
        .id = job->id,
        .content_hash = job->content_hash,
        .token = job->token,
        /* A JOB_GONE record shows only whether the job had completed. */
        .state = job->end == JOB_END_COMPLETE ? KTH_JOB_COMPLETED : 0,
        .end = job->end,
    };
    return true;
}

enum kth_status tombstone_lease(const struct fsm *fsm, const struct kth_id *id, uint64_t token,
                                enum job_end verb)
{
    struct tombstone removed;
    if (!fsm_has(fsm, FEATURE_LATE_REPORTS)) return KTH_ERR_NOT_FOUND;
    if (!tombstone_find(fsm, id, &removed)) return KTH_ERR_NOT_FOUND;
    bool same = removed.token == token && token != 0 && removed.end == (uint8_t)verb;
    return same ? KTH_ERR_EXISTS : KTH_ERR_FENCED;
}

uint8_t tombstone_state(const struct fsm *fsm, const struct kth_id *id)
{
    struct tombstone removed;
    bool is_known = fsm_has(fsm, FEATURE_LATE_REPORTS) && tombstone_find(fsm, id, &removed);
    return is_known ? removed.state : 0;
}

bool id_is_known(const struct fsm *fsm, const struct kth_id *id)
{
    return job_table_find(&fsm->jobs, id) != SLOT_NONE ||
           tombstone_table_find(&fsm->tombstones, id) != NULL;
}

bool fsm_removed_job_queue(const struct fsm *fsm, const struct kth_id *id, struct slice *queue_out)
{
    struct tombstone removed;
    if (!tombstone_find(fsm, id, &removed)) return false;
    *queue_out = removed.queue_ref == 0 ? slice_of(NULL, 0)
                                        : queue_name(&fsm->queues, removed.queue_ref - 1);
    return true;
}

static bool may_record_queue(const struct fsm *fsm, uint32_t queue)
{
    return fsm_has(fsm, FEATURE_TOMBSTONE_QUEUES) && queue < QUEUE_SLOTS_FOR_TOMBSTONES &&
           (queue_table_has(&fsm->queues, queue) || queue_table_has_expired(&fsm->queues, queue));
}

const char *tombstone_state_error(const struct fsm *fsm, const struct tombstone *tombstone)
{
    const char *why = tombstone_invalid_reason(tombstone);
    if (why != NULL) return why;
    if (!fsm_has(fsm, FEATURE_TOMBSTONES)) return "a tombstone exists below feature level 2";
    if (tombstone->is_duplicate != 0 && !fsm_has(fsm, FEATURE_FOLLOWERS)) {
        return "a duplicate has a tombstone below feature level 10";
    }
    uint64_t token = tombstone->is_duplicate != 0 ? 0 : tombstone->token;
    if (tombstone->end > JOB_END_LAST || (token == 0) != (tombstone->end == 0)) {
        return "a tombstone has an invalid lease end reason";
    }
    if (token > fsm->core.token || tombstone->removed_ms > fsm->core.lease_ms) {
        return "a tombstone has a future lease token or removal time";
    }
    if (tombstone->queue_ref != 0 && !may_record_queue(fsm, tombstone->queue_ref - 1)) {
        return "a tombstone has an invalid queue number";
    }
    bool is_there = job_table_find(&fsm->jobs, &tombstone->id) != SLOT_NONE;
    return is_there ? "an id belongs to both a job and a tombstone" : NULL;
}

void transition_tombstone_restore(struct fsm *fsm, const struct tombstone *tombstone)
{
    tombstone_table_add(&fsm->tombstones, tombstone);
    fsm->hash_sum += tombstone_hash(tombstone);
    fsm_count(fsm, USAGE_IDS, TOMBSTONE_COST);
    if (tombstone->queue_ref != 0) {
        queue_side_at(&fsm->queues, tombstone->queue_ref - 1)->tombstones++;
    }
}

void transition_tombstone_add(struct fsm *fsm, const struct job *job)
{
    const struct tombstone tombstone = {
        .id = job->id,
        .content_hash = job->content_hash,
        .token = job->token,
        .removed_ms = fsm->core.lease_ms,
        .state = job->state,
        .end = job->end,
        .queue_ref = may_record_queue(fsm, job->queue) ? job->queue + 1 : 0,
    };
    transition_tombstone_restore(fsm, &tombstone);
    fsm_step(fsm, 1);
}

void transition_tombstone_duplicate(struct fsm *fsm, const struct kth_id *id, uint32_t queue,
                                    const struct kth_id *holder)
{
    const struct tombstone tombstone = {
        .id = *id,
        .holder = *holder,
        .removed_ms = fsm->core.lease_ms,
        .state = KTH_JOB_CANCELLED,
        .is_duplicate = 1,
        .queue_ref = may_record_queue(fsm, queue) ? queue + 1 : 0,
    };
    transition_tombstone_restore(fsm, &tombstone);
    fsm_step(fsm, 1);
}

uint64_t tombstones_due(const struct fsm *fsm)
{
    const struct tombstone *first = tombstone_table_first(&fsm->tombstones);
    return first == NULL ? UINT64_MAX : first->removed_ms + fsm->options.dedup_window_ms;
}

void transition_tombstone_forget(struct fsm *fsm)
{
    const struct tombstone *oldest = tombstone_table_first(&fsm->tombstones);
    if (oldest->queue_ref != 0) {
        queue_side_at(&fsm->queues, oldest->queue_ref - 1)->tombstones--;
        transition_queue_unreferenced(fsm, oldest->queue_ref - 1);
    }
    fsm->hash_sum -= tombstone_hash(oldest);
    fsm_uncount(fsm, USAGE_IDS, TOMBSTONE_COST);
    tombstone_table_drop(&fsm->tombstones);
    fsm_step(fsm, 1);
}
