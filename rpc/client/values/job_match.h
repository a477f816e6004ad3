/* job_match.h - Compares a job record with a search filter, as the state machine does. */
#ifndef KTH_RPC_CLIENT_VALUES_JOB_MATCH_H
#define KTH_RPC_CLIENT_VALUES_JOB_MATCH_H

#include "raft_fsm/command/job.h"
#include "raft_fsm/command/queries/search_queries.h"

/* Returns the time of the job's last change, to which a filter's time range applies. */
uint64_t job_since_ms(const struct kth_job *job);

/* Returns the text of the job's last error, which is empty if the job has no error. */
struct slice job_last_error(const struct kth_job *job);

/* Returns true if @job has the state, queue, task, group and tag that @by requires. */
bool job_may_match(const struct query_search *by, const struct kth_job *job);

#endif
