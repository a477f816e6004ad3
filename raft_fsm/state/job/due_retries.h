/* due_retries.h - Indexes each queue's retryable jobs whose backoff has ended, by their waiting time.
 *
 * The index is derived data, and only queries read it. Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_JOB_DUE_RETRIES_H
#define KTH_RAFT_FSM_STATE_JOB_DUE_RETRIES_H

#include "raft_fsm/job/job_waiting.h"
#include "raft_fsm/state/state.h"

/* Add or remove a job for which job_is_due_retry() is true. */
void due_retries_add(struct fsm *fsm, uint32_t slot, const struct job *job);
void due_retries_remove(struct fsm *fsm, uint32_t slot, const struct job *job);

#endif
