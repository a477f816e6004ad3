#include "raft_fsm/state/clock/clock_lead.h"

#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/command/types/cluster_commands.h"
#include "raft_fsm/state/message/messages.h"

uint64_t fsm_clock_lead_end_ms(const struct fsm *fsm)
{
    return fsm->core.lead_end_ms;
}

uint64_t clock_lead_convert(const struct fsm *fsm, uint64_t real_ms)
{
    uint64_t end_ms = fsm->core.lead_end_ms;
    if (!clock_is_ahead(fsm) || real_ms >= end_ms || real_ms > KTH_TIME_MS_MAX) return real_ms;
    uint64_t wall_ms = real_ms + (end_ms - real_ms) / CLOCK_LEAD_SLOWER;
    return wall_ms < KTH_TIME_MS_MAX ? wall_ms : KTH_TIME_MS_MAX;
}

uint64_t clock_lead_after_call(const struct fsm *fsm, struct slice options, uint64_t inserted_ms,
                               uint64_t delay_ms)
{
    uint64_t at_ms = clock_lead_convert(fsm, job_enqueued_at_ms(options, inserted_ms) + delay_ms);
    return at_ms < inserted_ms + delay_ms ? at_ms : inserted_ms + delay_ms;
}

bool clock_lead_is_newer(const struct fsm *fsm, const struct job *job, struct slice options)
{
    if (job_called_at_ms(options) == 0) return false;
    return clock_lead_after_call(fsm, job_payload(job).options, job->inserted_ms, 0) >
           clock_lead_after_call(fsm, options, fsm->core.wall_ms, 0);
}

uint64_t clock_lead_available_ms(const struct fsm *fsm, const struct job *job)
{
    bool waits = job->state == KTH_JOB_SCHEDULED && job->scheduled_ms != 0 && job->token == 0;
    if (!waits || fsm->core.lead_end_ms == 0 || job_is_message(job)) return job->available_ms;
    uint64_t due_ms = clock_lead_convert(fsm, job->scheduled_ms);
    return due_ms < job->available_ms ? due_ms : job->available_ms;
}

void clock_lead_add(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    const struct timer timer = {.due = job->scheduled_ms, .seq = job->seq, .slot = slot};
    job_side_at(&fsm->jobs, slot)->converted_place = 0;
    timer_heap_add(&fsm->converted, &timer);
}

void clock_lead_remove(struct fsm *fsm, uint32_t slot)
{
    timer_heap_remove(&fsm->converted, slot);
    job_side_at(&fsm->jobs, slot)->converted_place = SLOT_NONE;
}

uint64_t clock_lead_due_ms(const struct fsm *fsm)
{
    /* An imported job can look converted, and keeps its time unless this cluster has had a lead. */
    if (fsm->core.lead_end_ms == 0) return UINT64_MAX;
    return clock_lead_convert(fsm, timer_heap_due(&fsm->converted));
}
