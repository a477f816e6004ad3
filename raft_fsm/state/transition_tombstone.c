#include "raft_fsm/state/transition_tombstone.h"

bool tombstone_find(const struct fsm *fsm, const struct kth_id *id, struct tombstone *found_out)
{
    const struct tombstone *found = tombstone_table_find(&fsm->tombstones, id);
    if (found != NULL) {
        *found_out = *found;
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

const char *tombstone_state_error(const struct fsm *fsm, const struct tombstone *tombstone)
{
    const char *why = tombstone_invalid_reason(tombstone);
    if (why != NULL) return why;
    if (!fsm_has(fsm, FEATURE_TOMBSTONES)) return "a tombstone exists below feature level 2";
    if (tombstone->end > JOB_END_LAST || (tombstone->token == 0) != (tombstone->end == 0)) {
        return "a tombstone has an invalid lease end reason";
    }
    if (tombstone->token > fsm->core.token || tombstone->removed_ms > fsm->core.lease_ms) {
        return "a tombstone has a future lease token or removal time";
    }
    bool is_there = job_table_find(&fsm->jobs, &tombstone->id) != SLOT_NONE;
    return is_there ? "an id belongs to both a job and a tombstone" : NULL;
}

void transition_tombstone_restore(struct fsm *fsm, const struct tombstone *tombstone)
{
    tombstone_table_add(&fsm->tombstones, tombstone);
    fsm->hash_sum += tombstone_hash(tombstone);
    fsm->state_bytes += TOMBSTONE_COST;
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
    fsm->hash_sum -= tombstone_hash(tombstone_table_first(&fsm->tombstones));
    fsm->state_bytes -= TOMBSTONE_COST;
    tombstone_table_drop(&fsm->tombstones);
    fsm_step(fsm, 1);
}
