/* transition_retry.c - The manual retry of a job, and what the job waits for afterwards. */
#include "raft_fsm/command/types/dump_commands.h"
#include "raft_fsm/job/job_errors.h"
#include "raft_fsm/state/job/job_move.h"
#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_batch.h"
#include "raft_fsm/state/transition_dependency.h"
#include "raft_fsm/state/transition_keys.h"

/* Returns true if a merge has cancelled @job only because the job may have run already. */
static bool is_held(const struct job *job)
{
    return job->state == KTH_JOB_CANCELLED &&
           slice_equal(job_errors_last(job).reason, slice_text(IMPORT_ERROR_HELD));
}

static bool is_unfinished(const struct job *job)
{
    return job->state != JOB_GONE && !job_is_finished(job);
}

/* Returns a bit mask of the dependencies of @job for which @matches returns true. */
static uint64_t select_dependencies(const struct fsm *fsm, const struct job *job,
                                    bool (*matches)(const struct job *upstream))
{
    struct job_after after;
    uint64_t selected = 0;
    if (!job_after_find(job_payload(job).options, &after)) return 0;
    for (uint32_t i = 0; i < after.count; i++) {
        struct kth_id id = job_after_at(&after, i);
        uint32_t slot = job_table_find(&fsm->jobs, &id);
        if (slot == SLOT_NONE) continue;
        const struct job *upstream = job_at(&fsm->jobs, slot);
        /* A newer job has only reused the id, and waiting for it could form a cycle. An import
         * keeps the enqueue time, but not the seq. */
        bool is_newer = upstream->seq > job->seq && upstream->inserted_ms > job->inserted_ms;
        if (!is_newer && upstream->seq != job->seq && matches(upstream)) {
            selected |= (uint64_t)1 << i;
        }
    }
    return selected;
}

bool transition_retry_is_early(const struct fsm *fsm, const struct job *job)
{
    return fsm_has(fsm, FEATURE_RETRY_WAITS) && is_held(job) &&
           select_dependencies(fsm, job, is_held) != 0;
}

void transition_retry(struct fsm *fsm, uint32_t slot, bool keep_attempts)
{
    const struct job *old = job_at(&fsm->jobs, slot);
    bool was_finished = job_is_finished(old);
    uint64_t waits_for = 0;
    uint64_t start_ms = 0;
    if (was_finished && fsm_has(fsm, FEATURE_RETRY_WAITS)) {
        waits_for = select_dependencies(fsm, old, is_unfinished);
        if (old->available_ms > fsm->core.wall_ms && is_held(old)) start_ms = old->available_ms;
    }
    if (was_finished && (old->flags & JOB_FLAG_MEMBER) != 0) transition_batch_retried(fsm, slot);
    struct job *job = move_leave(fsm, slot);
    if (was_finished) {
        if (!keep_attempts) job->attempts = 0;
        move_lift_expiry(fsm, job);
        keys_take(fsm, slot, job, true);
    }
    bool waits = waits_for != 0 || start_ms != 0;
    move_set_state(fsm, job, KTH_EVENT_RETRIED, waits ? KTH_JOB_SCHEDULED : KTH_JOB_AVAILABLE, 0);
    move_set_flags(job, 0);
    job->finished_ms = 0;
    job->available_ms = waits ? start_ms : fsm->core.wall_ms;
    if (waits_for != 0) {
        job->flags |= JOB_FLAG_WAITS;
        job->waits_for = waits_for;
        job->retry_seq = ++fsm->core.seq;
        bool all_there = transition_dependency_index(fsm, slot);
        KTH_ASSERT(all_there);
    }
    move_enter(fsm, slot, job);
    if (!dependency_table_empty(&fsm->dependencies)) transition_dependency_moved(fsm, slot);
}
