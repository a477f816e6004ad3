#include "raft_fsm/state/crashes.h"

#include "raft_fsm/queue/backoff.h"
#include "raft_fsm/state/message/messages.h"
#include "raft_fsm/state/task/backlogs.h"
#include "raft_fsm/state/transition.h"

/* Containers can share a host name and a pid, so such a match delays a job only for this long. */
#define HOST_MATCH_MS_MAX 600000u

/* A job is not postponed this close to its expiry. */
#define EXPIRY_MARGIN_MS 3600000u

#define POSTPONE_MS_MIN        1000u
#define POSTPONE_GROWTH_MS_MAX 20000u

#define KEPT_CRASHING "; the job kept crashing its worker"

const char *crash_final_reason(struct slice reason)
{
#define MATCH(text)                                                                          \
    if (reason.size == sizeof(text) - 1 && memcmp(reason.data, text, sizeof(text) - 1) == 0) \
    return text KEPT_CRASHING
    MATCH("lease expired");
    MATCH("session lost");
    MATCH("the worker's process ended"); /* Every released watchdog reports this text. */
    MATCH("the worker hangs");
#undef MATCH
    return NULL;
}

bool job_is_on_last_attempt(const struct fsm *fsm, const struct job *job)
{
    uint32_t attempt = job->attempts + 1;
    return attempt >= job->max_attempts || dead_letter_is_due(fsm, job, attempt);
}

/* Returns true if @job could expire while the jobs that pass it keep the workers busy. */
static bool may_expire(const struct fsm *fsm, const struct job *job)
{
    uint64_t soon_ms = fsm->core.wall_ms + EXPIRY_MARGIN_MS;
    uint64_t retained_ms = message_expiry_ms(fsm, job);
    return retained_ms != 0 ? retained_ms <= soon_ms : job_has_expired(job, soon_ms);
}

uint64_t suspect_delay_ms(const struct fsm *fsm, const struct job *job)
{
    uint64_t waited_ms = fsm->core.wall_ms - job->postponed_ms;
    uint64_t growth_ms = waited_ms / 8;
    if (growth_ms > POSTPONE_GROWTH_MS_MAX) growth_ms = POSTPONE_GROWTH_MS_MAX;
    /* Without jitter, the suspects would be due together, and a process would run one per delay. */
    return POSTPONE_MS_MIN + backoff_spread_ms(growth_ms, &job->id, (uint32_t)waited_ms);
}

bool suspect_must_wait(const struct fsm *fsm, const struct job *job, uint32_t session)
{
    const struct session *claimer = session_at(&fsm->sessions, session);
    bool has_waited =
        job_is_postponed(job) && fsm->core.wall_ms - job->postponed_ms >= HOST_MATCH_MS_MAX;
    if ((has_waited && claimer->process == 0) || may_expire(fsm, job)) return false;
    enum suspect_set set = job_is_on_last_attempt(fsm, job) ? SUSPECTS_ALL : SUSPECTS_ISOLATED;
    return session_table_process_holds(&fsm->sessions, claimer, set);
}

bool fsm_would_postpone(const struct fsm *fsm, const struct kth_id *session, struct slice queue)
{
    if (fsm->sessions.by_process[SUSPECTS_ALL].count == 0) return false;
    uint32_t claimer = session_table_find(&fsm->sessions, session);
    uint32_t from = queue_table_find(&fsm->queues, queue);
    if (claimer == SLOT_NONE || from == SLOT_NONE) return false;
    uint32_t list = session_side_at(&fsm->sessions, claimer)->task_list;
    uint32_t slot = backlogs_next_job(fsm, from, list);
    if (slot == SLOT_NONE) return false;
    const struct job *job = job_at(&fsm->jobs, slot);
    return job_is_suspect(job) && suspect_must_wait(fsm, job, claimer);
}
