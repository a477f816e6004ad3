/* job_waiting.h - Which retryable jobs wait for a worker, and since when. */
#ifndef KTH_RAFT_FSM_JOB_JOB_WAITING_H
#define KTH_RAFT_FSM_JOB_JOB_WAITING_H

#include "raft_fsm/job/job_record.h"

/* Returns true if the job's backoff has ended. That includes a postponed suspect, which only lacks a
 * suitable worker process. */
static inline bool job_is_due_retry(const struct job *job)
{
    return job->state == KTH_JOB_RETRYABLE && (job_is_claimable(job) || job_is_postponed(job));
}

/* Returns when an available job or a due retry began to wait for a worker. */
static inline uint64_t job_waiting_since_ms(const struct job *job)
{
    return job_is_postponed(job) ? job->postponed_ms : job->available_ms;
}

#endif
