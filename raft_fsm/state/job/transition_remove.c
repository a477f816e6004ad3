/* transition_remove.c - Removes finished jobs. */
#include "raft_fsm/job/job_errors.h"
#include "raft_fsm/state/idle_queues.h"
#include "raft_fsm/state/job/job_move.h"
#include "raft_fsm/state/reruns.h"
#include "raft_fsm/state/split.h"
#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_batch.h"
#include "raft_fsm/state/transition_dependency.h"
#include "raft_fsm/state/transition_keys.h"
#include "raft_fsm/state/transition_tombstone.h"

/* Replaces a removed job with a tombstone, which remembers the job's id and outcome. See
 * transition_tombstone.h. */
static void leave_tombstone(struct fsm *fsm, uint32_t slot, struct job *job)
{
    if (fsm_has(fsm, FEATURE_TOMBSTONES) && !transition_dependency_has(fsm, slot)) {
        transition_tombstone_add(fsm, job);
        job_table_remove(&fsm->jobs, slot);
        return;
    }
    job->state = JOB_GONE;
    job->flags = 0;
    job->waits_for = 0;
    job->kept = (struct job_kept){0};
    job->available_ms = fsm->core.wall_ms;
    job->error_count = 0;
    job->history_total = 0;
    job->errors_dropped = 0;
    job->queue = 0; /* The queue may be deleted before the tombstone expires. */
    move_enter(fsm, slot, job);
}

void transition_remove(struct fsm *fsm, uint32_t slot)
{
    uint32_t batch = SLOT_NONE;
    if (job_may_have_options(job_at(&fsm->jobs, slot))) {
        reruns_forget_if_failed(fsm, slot);
        reruns_forget_copies(fsm, slot);
        if (job_at(&fsm->jobs, slot)->state == KTH_JOB_CANCELLED) {
            transition_dependency_leave(fsm, slot);
        }
    }
    struct job *job = move_leave(fsm, slot);
    idle_queue_job_removed(fsm, job->queue);
    if ((job->flags & JOB_FLAG_KEY) != 0) keys_drop(fsm, slot, job);
    if ((job->flags & JOB_FLAG_MEMBER) != 0) batch = transition_batch_unlist(fsm, slot);
    split_on_removed(fsm, job);
    if (job_is_stored(job)) payload_usage_remove(&fsm->payloads, slot);
    fsm->worker_bytes -= job_errors_worker_bytes(job);
    job_free_blobs(job, &fsm->cow);
    const struct kth_id id = job->id;
    leave_tombstone(fsm, slot, job);
    retention_callback_changed(fsm, &id);
    if (batch != SLOT_NONE) transition_batch_settle(fsm, batch);
}

void transition_forget(struct fsm *fsm, uint32_t slot)
{
    split_on_forgotten(fsm, move_leave(fsm, slot));
    job_table_remove(&fsm->jobs, slot);
}
