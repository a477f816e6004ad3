/* job_action_filter.h - Applies an action to all jobs that match a filter, {"where": {...}}.
 *
 * One request runs for at most two seconds, or half of its timeout_ms if that is less. If jobs
 * remain, the response contains a continuation token, `next`, which works on any node and after a
 * failover. Jobs that entered the filter's state after the first request are skipped. Each job is
 * therefore processed once, and newer jobs are unaffected. With `"dry": true`, the request only
 * counts the jobs. */
#ifndef KTH_RPC_API_BULK_JOB_ACTION_FILTER_H
#define KTH_RPC_API_BULK_JOB_ACTION_FILTER_H

#include "rpc/api/bulk/job_actions.h"

/* Returns true if @body contains a filter or a continuation token. */
bool job_action_filter_is_requested(struct slice body);

void job_action_filter_begin(struct api_request *request, const struct job_action *action);

#endif
