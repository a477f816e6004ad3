#include "raft_fsm/view/cause/worker_survey.h"

#include <stdlib.h>

#include "raft_fsm/base/containers/key_hash.h"
#include "raft_fsm/base/memory.h"
#include "raft_fsm/state/transition_session.h"

#define ACTIVE_MS      10000u  /* A worker without jobs is gone after this long without a claim. */
#define SILENT_MS      600000u /* Until then, the worker may only be polling rarely. */
#define HELD_STEPS_MAX 16u /* The most jobs of a pooled session that one claim is compared with. */

#define CHAIN_MAX 64u /* Beyond this many task lists in a chain, a worker counts for all tasks. */

/* The workers of one queue that share a task list. */
struct survey_row {
    uint32_t next;
    uint32_t task_list;
    struct queue_workers workers;
};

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

/* Finds or adds the row for the task list of @session, in the chain that starts at *@first. */
static struct queue_workers *row_of(struct worker_survey *survey, const struct fsm *fsm,
                                    uint32_t session, uint32_t *first)
{
    uint32_t list = session_side_at(&fsm->sessions, session)->task_list;
    uint32_t length = 0;
    for (uint32_t at = *first; at != 0; at = survey->rows[at].next) {
        struct survey_row *row = &survey->rows[at];
        if (row->task_list == list) return &row->workers;
        if (++length < CHAIN_MAX) continue;
        row->task_list = SLOT_NONE;
        return &row->workers;
    }
    survey->rows[++survey->row_count] = (struct survey_row){.next = *first, .task_list = list};
    *first = survey->row_count;
    return &survey->rows[*first].workers;
}

static void add_claim(struct worker_survey *survey, const struct fsm *fsm, uint32_t session,
                      const struct fsm_claim *claim)
{
    uint32_t queue = queue_table_find(&fsm->queues, claim->queue);
    if (queue == SLOT_NONE || !queue_side_has_next(queue_side_at(&fsm->queues, queue))) return;
    if (is_retiring(session_at(&fsm->sessions, session))) return;
    struct queue_workers *workers = row_of(survey, fsm, session, &survey->by_queue[queue]);
    if (workers->supply == SUPPLY_BUSY) return;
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
    survey->rows = memory_alloc(((size_t)claims->count + CHAIN_MAX + 1) * sizeof *survey->rows);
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
        bool is_busy = session_side_at(sessions, slot)->job_count > 0;
        if (is_retiring(session)) continue;
        if (!claims->is_complete || (is_busy && !has_claimed[slot])) {
            row_of(survey, fsm, slot, &survey->unplaced)->supply = SUPPLY_POSSIBLE;
        }
        if (is_busy && session_is_pooled(session)) survey->has_busy_pool = true;
    }
    fsm_step(fsm, (uint64_t)claims->count + sessions->records.used);
    free(has_claimed);
}

/* Combines the rows of the chain at @first that may know @task. */
static struct queue_workers merge(const struct worker_survey *survey, const struct fsm *fsm,
                                  uint32_t first, struct slice task)
{
    struct queue_workers sum = {.supply = SUPPLY_NONE};
    uint64_t hash = key_hash_text(task);
    for (uint32_t at = first; at != 0; at = survey->rows[at].next) {
        const struct survey_row *row = &survey->rows[at];
        fsm_step(fsm, 1);
        if (row->task_list != SLOT_NONE &&
            !task_list_has(&fsm->task_lists, row->task_list, task, hash)) {
            sum.has_others |= row->workers.supply != SUPPLY_NONE;
            continue;
        }
        if (row->workers.supply > sum.supply) sum.supply = row->workers.supply;
        if (row->workers.silent_s != 0 &&
            (sum.silent_s == 0 || row->workers.silent_s < sum.silent_s)) {
            sum.silent_s = row->workers.silent_s;
        }
    }
    return sum;
}

struct queue_workers worker_survey_find(struct worker_survey *survey, const struct fsm *fsm,
                                        const struct job *job)
{
    const struct fsm_claims *claims = fsm->claims;
    const struct slice task = job_worker(job);
    if (session_table_live_count(&fsm->sessions) == 0) {
        return (struct queue_workers){.supply = SUPPLY_NONE};
    }
    if (claims == NULL) return (struct queue_workers){.supply = SUPPLY_POSSIBLE};
    if (claims->has_waiter(claims->context, queue_name(&fsm->queues, job->queue), task)) {
        return (struct queue_workers){.supply = SUPPLY_FREE};
    }
    if (survey->by_queue == NULL) scan(survey, fsm);
    struct queue_workers workers = merge(survey, fsm, survey->by_queue[job->queue], task);
    if (workers.supply != SUPPLY_NONE) return workers;
    const struct queue_workers unplaced = merge(survey, fsm, survey->unplaced, task);
    bool pool_may_serve = survey->has_busy_pool &&
                          queue_side_at(&fsm->queues, job->queue)->counts[KTH_JOB_EXECUTING] > 0;
    if (unplaced.supply != SUPPLY_NONE || pool_may_serve) workers.supply = SUPPLY_POSSIBLE;
    return workers;
}

void worker_survey_release(struct worker_survey *survey)
{
    free(survey->by_queue);
    free(survey->rows);
}
