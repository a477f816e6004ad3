#include "raft_fsm/view/cause/worker_survey.h"

#include <stdlib.h>

#include "raft_fsm/base/memory.h"
#include "raft_fsm/state/transition_session.h"

#define ACTIVE_MS      10000u  /* A worker without jobs is gone after this long without a claim. */
#define SILENT_MS      600000u /* Until then, the worker may only be polling rarely. */
#define HELD_STEPS_MAX 16u /* The most jobs of a pooled session that one claim is compared with. */

void fsm_use_claims(struct fsm *fsm, const struct fsm_claims *claims)
{
    fsm->claims = claims;
}

/* Returns true if the worker that sent @claim on @queue holds a job in the session at @session. */
static bool holds_job(const struct fsm *fsm, uint32_t session, const struct fsm_claim *claim,
                      uint32_t queue)
{
    uint32_t slot = session_side_at(&fsm->sessions, session)->jobs.last;
    if (!session_is_pooled(session_at(&fsm->sessions, session))) return slot != SLOT_NONE;
    for (uint32_t step = 0; step < HELD_STEPS_MAX && slot != SLOT_NONE; step++) {
        const struct job *job = job_at(&fsm->jobs, slot);
        fsm_step(fsm, 1);
        if (job->queue == queue || job->claim_no == claim->claim_no) return true;
        slot = slot_link_at(job_session_links(&fsm->jobs), slot)->prev;
    }
    return false;
}

static bool is_retiring(const struct session *session)
{
    return session->expired != 0 || (session->wish != 0 && !session_is_pooled(session));
}

static void add_claim(struct worker_survey *survey, const struct fsm *fsm, uint32_t session,
                      const struct fsm_claim *claim)
{
    uint32_t queue = queue_table_find(&fsm->queues, claim->queue);
    if (queue == SLOT_NONE || !queue_side_has_next(queue_side_at(&fsm->queues, queue))) return;
    struct queue_workers *workers = &survey->by_queue[queue];
    if (workers->supply == SUPPLY_BUSY || is_retiring(session_at(&fsm->sessions, session))) return;
    if (holds_job(fsm, session, claim, queue)) {
        workers->supply = SUPPLY_BUSY;
    } else if (claim->idle_ms < ACTIVE_MS) {
        workers->supply = SUPPLY_POSSIBLE;
    } else if (claim->idle_ms < (workers->silent_s == 0 ? SILENT_MS : workers->silent_s * 1000u)) {
        workers->silent_s = (uint16_t)(claim->idle_ms / 1000);
    }
}

static void scan(struct worker_survey *survey, const struct fsm *fsm)
{
    const struct fsm_claims *claims = fsm->claims;
    const struct session_table *sessions = &fsm->sessions;
    bool *has_claimed = memory_alloc_zeroed(sessions->records.slot_count, sizeof(bool));
    survey->by_queue =
        memory_alloc_zeroed(fsm->queues.records.slot_count, sizeof *survey->by_queue);
    survey->is_complete = claims->is_complete;
    for (uint32_t i = 0; i < claims->count; i++) {
        const struct fsm_claim claim = claims->at(claims->context, i);
        uint32_t session = session_table_find(sessions, &claim.session);
        if (session == SLOT_NONE) continue;
        has_claimed[session] = true;
        add_claim(survey, fsm, session, &claim);
    }
    /* After a failover, the leader does not know the queues of a busy worker until its next claim. */
    uint32_t slot = sessions->by_number.first;
    for (; slot != SLOT_NONE; slot = slot_list_next(session_number_links(sessions), slot)) {
        const struct session *session = session_at(sessions, slot);
        if (session_side_at(sessions, slot)->job_count == 0 || is_retiring(session)) continue;
        if (!has_claimed[slot]) survey->is_complete = false;
        if (session_is_pooled(session)) survey->has_busy_pool = true;
    }
    fsm_step(fsm, (uint64_t)claims->count + sessions->records.used);
    free(has_claimed);
}

struct queue_workers worker_survey_find(struct worker_survey *survey, const struct fsm *fsm,
                                        uint32_t queue)
{
    const struct fsm_claims *claims = fsm->claims;
    if (session_table_live_count(&fsm->sessions) == 0) {
        return (struct queue_workers){.supply = SUPPLY_NONE};
    }
    if (claims == NULL) return (struct queue_workers){.supply = SUPPLY_POSSIBLE};
    if (claims->has_waiter(claims->context, queue_name(&fsm->queues, queue))) {
        return (struct queue_workers){.supply = SUPPLY_FREE};
    }
    if (survey->by_queue == NULL) scan(survey, fsm);
    struct queue_workers workers = survey->by_queue[queue];
    bool pool_may_serve =
        survey->has_busy_pool && queue_side_at(&fsm->queues, queue)->counts[KTH_JOB_EXECUTING] > 0;
    if (workers.supply == SUPPLY_NONE && (!survey->is_complete || pool_may_serve)) {
        workers.supply = SUPPLY_POSSIBLE;
    }
    return workers;
}

void worker_survey_release(struct worker_survey *survey)
{
    free(survey->by_queue);
}
