/* due_retries.h - Indexes each queue's retryable jobs whose backoff has ended, by their waiting time.
 *
 * These include postponed suspects, which only lack a suitable worker process. The index is derived
 * data, and only queries read it. Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_DUE_RETRIES_H
#define KTH_RAFT_FSM_STATE_DUE_RETRIES_H

#include "raft_fsm/state/state.h"

static inline bool job_is_due_retry(const struct job *job)
{
    return job->state == KTH_JOB_RETRYABLE && (job_is_claimable(job) || job_is_postponed(job));
}

/* Returns when an available job or a due retry began to wait for a worker. */
static inline uint64_t job_waiting_since_ms(const struct job *job)
{
    return job_is_postponed(job) ? job->postponed_ms : job->available_ms;
}

/* Add or remove a job for which job_is_due_retry() is true. */
void due_retries_add(struct fsm *fsm, uint32_t slot, const struct job *job);
void due_retries_remove(struct fsm *fsm, uint32_t slot, const struct job *job);

#endif
