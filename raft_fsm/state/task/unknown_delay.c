#include "raft_fsm/state/task/unknown_delay.h"

#include "raft_fsm/command/queries/cause_queries.h"
#include "raft_fsm/job/job_history.h"

#define STEADY_MS 600000u /* The delay of a job stays the same until this age. */

bool unknown_delay_matches(uint64_t delay_ms)
{
    uint64_t doubled_ms = UNKNOWN_TASK_SNOOZE_MS;
    while (doubled_ms < delay_ms && doubled_ms < UNKNOWN_TASK_SNOOZE_MS_MAX / 2) {
        doubled_ms *= 2;
    }
    return delay_ms == doubled_ms || delay_ms == UNKNOWN_TASK_SNOOZE_MS_MAX;
}

/* Returns the delay of the snooze just before the job became due and was claimed, or 0. */
static uint64_t previous_delay_ms(const struct job *job)
{
    uint32_t events = job_history_count(job);
    const struct job_event *event = events < 3 ? NULL : job_history_at(job, events - 3);
    if (event == NULL || event->event != KTH_EVENT_SNOOZED) return 0;
    return job->scheduled_ms > event->at_ms ? job->scheduled_ms - event->at_ms : 0;
}

uint64_t unknown_delay_ms(const struct fsm *fsm, const struct job *job, uint64_t delay_ms)
{
    if (delay_ms != UNKNOWN_TASK_SNOOZE_MS || !fsm_has(fsm, FEATURE_UNKNOWN_DELAYS) ||
        fsm->core.wall_ms < job->inserted_ms + STEADY_MS) {
        return delay_ms;
    }
    uint64_t previous_ms = previous_delay_ms(job);
    if (!unknown_delay_matches(previous_ms)) return delay_ms;
    fsm_step(fsm, fsm->task_lists.records.slot_count);
    if (task_list_any_has(&fsm->task_lists, job_worker(job))) return delay_ms;
    return previous_ms < UNKNOWN_TASK_SNOOZE_MS_MAX / 2 ? 2 * previous_ms
                                                        : UNKNOWN_TASK_SNOOZE_MS_MAX;
}
