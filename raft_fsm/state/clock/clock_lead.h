/* clock_lead.h - Converts real times to a wall clock that is ahead of real time.
 *
 * The wall clock never moves backward, so after a fast clock it runs slower until real time has
 * caught up. The leader records when that will be, and that one time determines what the wall clock
 * will show at any earlier moment. "Time" in raft_fsm/README.md has the rules. Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_CLOCK_LEAD_H
#define KTH_RAFT_FSM_STATE_CLOCK_LEAD_H

#include "raft_fsm/state/message/messages.h"
#include "raft_fsm/state/state.h"

static inline bool clock_is_ahead(const struct fsm *fsm)
{
    return fsm->core.wall_ms < fsm->core.lead_end_ms;
}

/* Returns what the wall clock shows at the real time @real_ms. */
uint64_t clock_lead_convert(const struct fsm *fsm, uint64_t real_ms);

/* Returns the wall time that is @delay_ms after the enqueue of a job that has @options and was
 * stored at @inserted_ms. The delay counts from the job's call time, unless that time is later. */
uint64_t clock_lead_after_call(const struct fsm *fsm, struct slice options, uint64_t inserted_ms,
                               uint64_t delay_ms);

/* Returns true if @options has a call time, and @job was enqueued after that time. */
bool clock_lead_is_newer(const struct fsm *fsm, const struct job *job, struct slice options);

/* Returns true if @job waits for a run time that was converted. Such a job also becomes due at the
 * current conversion of its requested time, which is earlier if the clock is less far ahead. */
static inline bool job_is_converted(const struct job *job)
{
    /* The SQS API has no absolute times, and a waiting message needs its heap position. */
    return job->state == KTH_JOB_SCHEDULED && job->available_ms > job->scheduled_ms &&
           job->scheduled_ms != 0 && job->token == 0 && (job->flags & JOB_FLAG_WAITS) == 0 &&
           !job_is_message(job);
}

/* Returns job->available_ms, or an earlier time if the clock is now less far ahead. */
uint64_t clock_lead_available_ms(const struct fsm *fsm, const struct job *job);

/* Add or remove the timer of a job for which job_is_converted() is true. */
void clock_lead_add(struct fsm *fsm, uint32_t slot, const struct job *job);
void clock_lead_remove(struct fsm *fsm, uint32_t slot);

/* Returns the wall time at which the first job of fsm.converted is due, or UINT64_MAX. */
uint64_t clock_lead_due_ms(const struct fsm *fsm);

#endif
