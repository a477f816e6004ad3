/* transition_hand_over.c - What becomes of a waiting job when another job takes its unique key.
 *
 * The old job follows the new one. Its dependents, its batch and the clients that wait for its id all
 * still name the old job, so none of them changes. */
#include "raft_fsm/state/job/job_move.h"
#include "raft_fsm/state/link_search.h"
#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_batch.h"
#include "raft_fsm/state/transition_dependency.h"
#include "raft_fsm/state/transition_follow.h"

/* Once this many jobs have lost one key and still wait, `replace` no longer postpones the start. */
#define SUPERSEDED_MAX 100u

static_assert(SUPERSEDED_MAX < LINK_SEARCH_MAX, "one search must be able to count them");

bool follow_is_awaited(const struct fsm *fsm, uint32_t slot)
{
    const struct job *job = job_at(&fsm->jobs, slot);
    unsigned lists = DEPENDENTS_ALL & ~(1u << DEPENDENTS_FOLLOWERS | 1u << DEPENDENTS_SUPERSEDED);
    return transition_dependency_count(fsm, slot, lists) > 0 ||
           ((job->flags & JOB_FLAG_MEMBER) != 0 && transition_batch_of(fsm, job) != SLOT_NONE);
}

static void cancel_as_replaced(struct fsm *fsm, uint32_t slot, uint32_t successor)
{
    const struct job_link link = {.id = job_at(&fsm->jobs, successor)->id, .kind = LINK_REPLACED};
    transition_cancel_linked(fsm, slot, JOB_CLASS_HISTORY, &link);
}

/* Cancels the job that the job in @slot has displaced, unless something waits for it. A sweep during an
 * outage would otherwise leave one job for each round. */
static void drop_displaced(struct fsm *fsm, uint32_t slot)
{
    struct job_link link;
    uint32_t older = transition_dependency_first(fsm, slot, DEPENDENTS_SUPERSEDED);
    if (older != SLOT_NONE && job_link_of(job_at(&fsm->jobs, older), &link) &&
        link.kind == LINK_DISPLACED && !follow_is_awaited(fsm, older)) {
        cancel_as_replaced(fsm, older, slot);
    }
}

/* Gives the @successor the run time of the job in @slot, if too many jobs wait behind that job. */
static void limit_postponement(struct fsm *fsm, uint32_t slot, uint32_t successor)
{
    struct link_search waiting;
    const struct job *job = job_at(&fsm->jobs, successor);
    const struct job_change change = {.queue = job->queue,
                                      .priority = job->priority,
                                      .has_schedule = true,
                                      .schedule_ms = job_at(&fsm->jobs, slot)->available_ms};
    if (job->available_ms <= fsm->core.wall_ms || job->available_ms <= change.schedule_ms) return;
    link_search_downstream(fsm, slot, 1u << DEPENDENTS_SUPERSEDED, &waiting);
    if (waiting.count > SUPERSEDED_MAX) transition_change(fsm, successor, &change);
}

static void become_follower(struct fsm *fsm, uint32_t slot, const struct job_link *link)
{
    struct job *job = move_unlink(fsm, slot);
    move_end_postponement(job);
    if (link->kind == LINK_REPLACED) {
        job->waits_for = 0;
        move_lift_expiry(fsm, job);
    }
    job->flags &= (uint8_t)~JOB_FLAG_HOLDS;
    move_set_flags(job, JOB_FLAG_WAITS);
    move_set_state(fsm, job, KTH_EVENT_CHANGED, KTH_JOB_SCHEDULED, 0);
    job->available_ms = 0;
    move_set_link(fsm, job, link);
    move_wait_again(fsm, slot, job);
}

void follow_hand_over(struct fsm *fsm, uint32_t slot, uint32_t successor, enum link_kind kind)
{
    const struct job_link link = {.id = job_at(&fsm->jobs, successor)->id, .kind = kind};
    if (kind == LINK_REPLACED) limit_postponement(fsm, slot, successor);
    if (kind == LINK_REPLACED && !follow_is_awaited(fsm, slot)) {
        cancel_as_replaced(fsm, slot, successor);
    } else if (link_may_wait_for(fsm, &link.id, &job_at(&fsm->jobs, slot)->id)) {
        follow_without_key(fsm, slot);
    } else {
        if (kind == LINK_DISPLACED) drop_displaced(fsm, slot);
        become_follower(fsm, slot, &link);
    }
}
