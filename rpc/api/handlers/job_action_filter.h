/* job_action_filter.h - a verb for all jobs that match: {"where": {...}}, bounded to two seconds a request, or to half of its timeout_ms.
 *
 * The answer has `next` as long as there is more, which goes on where it was: at any node, and after a fail-over. Jobs
 * that came into the state after the first request are left alone, so that each is done once, and none that nobody has
 * seen. `"dry": true` counts, and does nothing. */
#ifndef KTH_RPC_API_HANDLERS_JOB_ACTION_FILTER_H
#define KTH_RPC_API_HANDLERS_JOB_ACTION_FILTER_H

#include "rpc/api/handlers/job_actions.h"

/* True if @body asks for all that match, or to go on with that. */
bool run_is_meant(struct slice body);

void run_begin(struct api_request *request, const struct job_action *verb);

#endif
