/* job_details.h - Fetches the full records of many jobs, including the arguments that lists
 * omit. */
#ifndef KTH_CLIENT_LIB_CALLS_JOB_DETAILS_H
#define KTH_CLIENT_LIB_CALLS_JOB_DETAILS_H

#include "client/lib/core/client.h"

/* Fetches the jobs in @ids with pipelined requests and passes each to @take, in order. Skips ids
 * that do not exist. Each job is freed when @take returns, and the iteration stops if @take returns
 * anything but KTH_OK. Jobs include their traces if the cluster supports traces. */
enum kth_status job_details_get(struct kth_client *client, const struct kth_id *ids, size_t count,
                                enum kth_status (*take)(void *context, const struct kth_job *job),
                                void *context);

#endif
