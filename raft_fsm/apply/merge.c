#include "raft_fsm/apply/merge.h"

#include "raft_fsm/state/generated_ids.h"
#include "raft_fsm/state/split.h"
#include "raft_fsm/state/transition_tombstone.h"

struct merge merge_of(const struct fsm *fsm, const struct command_import *import, uint64_t source)
{
    const struct fsm_split *split = &fsm->core.split;
    bool may_hold = (import->flags & IMPORT_RUN) == 0;
    if (source != 0 && source == split->cluster_id) {
        return (struct merge){.is_merge = true,
                              .wall_ms = split->wall_ms,
                              .seq = split->seq,
                              .holds = may_hold && split_may_have_forgotten(fsm)};
    }
    if (import->split_at_ms == 0) return (struct merge){.is_merge = false};
    /* Without a recorded split, nobody has noted which jobs were removed since. */
    return (struct merge){
        .is_merge = true, .wall_ms = import->split_at_ms - 1, .seq = UINT64_MAX, .holds = may_hold};
}

/* Returns true if the source may have stored @job after the split. The seq alone does not tell,
 * because the recovered node may have had log entries that the old cluster overwrote. */
static bool is_new(const struct merge *merge, const struct kth_job *job)
{
    bool is_undated = job->inserted_at_ms == 0;
    return is_undated || job->inserted_at_ms > merge->wall_ms || job->seq > merge->seq;
}

static bool has_finished(uint8_t state)
{
    return state >= KTH_JOB_COMPLETED && state <= KTH_JOB_DISCARDED;
}

static bool was_retried_since_split(const struct merge *merge, const struct kth_job *job)
{
    for (uint32_t i = 0; i < job->history_count; i++) {
        const struct kth_job_history *past = &job->history[i];
        if (past->event == KTH_EVENT_RETRIED && past->at_ms > merge->wall_ms) return true;
    }
    return false;
}

/* Compares @export with the job that has its id here. @state is that job's state, or 0 if the state
 * is no longer known. */
static enum import_outcome compare(const struct merge *merge, const struct job_export *export,
                                   uint64_t content_hash, uint8_t state)
{
    const struct kth_job *job = &export->job;
    if (export->content_hash != 0 && export->content_hash != content_hash) {
        return IMPORT_OTHER_CONTENT;
    }
    if (!merge->is_merge || state == 0 || state == job->state) return IMPORT_KNOWN;
    bool differs =
        has_finished(job->state) || (has_finished(state) && was_retried_since_split(merge, job));
    return differs ? IMPORT_OTHER_END : IMPORT_KNOWN;
}

bool merge_skips(const struct fsm *fsm, const struct merge *merge, const struct job_export *export,
                 enum import_outcome *outcome_out)
{
    const struct kth_job *job = &export->job;
    struct tombstone removed;
    uint32_t slot = job_table_find(&fsm->jobs, &job->id);
    if (tombstone_find(fsm, &job->id, &removed)) {
        *outcome_out = compare(merge, export, removed.content_hash, removed.state);
    } else if (slot != SLOT_NONE) {
        const struct job *here = job_at(&fsm->jobs, slot);
        *outcome_out = compare(merge, export, here->content_hash, here->state);
    } else if (generated_ids_is_reserved(fsm, &job->id)) {
        /* The job is the callback of a batch that is still unfinished here. */
        *outcome_out =
            merge->is_merge && has_finished(job->state) ? IMPORT_OTHER_END : IMPORT_KNOWN;
    } else if (merge->is_merge && !is_new(merge, job)) {
        *outcome_out =
            was_retried_since_split(merge, job) ? IMPORT_FORGOTTEN_RETRIED : IMPORT_FORGOTTEN;
    } else {
        return false;
    }
    return true;
}
