/* transition_stop.c - Stopped jobs, which are cancelled because of another job and keep a link to it.
 * transition_retry.c resumes them. */
#include "raft_fsm/state/job/job_move.h"
#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_dependency.h"

void transition_stop(struct fsm *fsm, uint32_t slot, uint32_t cause, enum link_kind kind)
{
    const struct job *failed = job_at(&fsm->jobs, cause);
    struct job_link link = {.kind = kind, .resumes = failed->state != JOB_GONE};
    if (link.resumes) link.id = failed->id;
    /* The retry of a dead letter needs what it has stopped, so that is kept like a dead letter. */
    bool is_work = link.resumes && retention_own_class(failed) == JOB_CLASS_WORK;
    transition_cancel_linked(fsm, slot, is_work ? JOB_CLASS_WORK : JOB_CLASS_UNDO,
                             fsm_has(fsm, FEATURE_RESUMES) ? &link : NULL);
}

static struct job *edit_begin(struct fsm *fsm, uint32_t slot)
{
    struct job *job = move_edit_begin(fsm, slot);
    retention_edit_begin(fsm, slot, job);
    return job;
}

static void edit_end(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    retention_edit_end(fsm, slot, job);
    move_edit_end(fsm, job);
}

void transition_end_link(struct fsm *fsm, uint32_t slot, const struct job_link *link)
{
    transition_dependency_leave_list(fsm, slot, DEPENDENTS_STOPPED);
    struct job *job = edit_begin(fsm, slot);
    if (job_is_stopped(job)) {
        slot_list_remove(&queue_side_at(&fsm->queues, job->queue)->stopped,
                         job_session_links(&fsm->jobs), slot);
    }
    move_set_link(fsm, job, link);
    edit_end(fsm, slot, job);
}

void transition_give_up(struct fsm *fsm, uint32_t slot)
{
    struct job_link link;
    if (!job_link_of(job_at(&fsm->jobs, slot), &link) || !link.resumes) return;
    link.resumes = false;
    transition_end_link(fsm, slot, &link);
}

void transition_forget_dependency(struct fsm *fsm, uint32_t slot, uint32_t place)
{
    struct job *job = edit_begin(fsm, slot);
    job->waits_for &= ~((uint64_t)1 << place);
    edit_end(fsm, slot, job);
}

void transition_count_callback(struct fsm *fsm, uint32_t slot)
{
    struct job *job = move_edit_begin(fsm, slot);
    retention_count_bytes(fsm, job, -1);
    move_set_option(fsm, job, JOB_OPTION_UNCOUNTED, slice_of(NULL, 0));
    retention_count_bytes(fsm, job, 1);
    move_edit_end(fsm, job);
}
