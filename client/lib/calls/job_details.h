/* job_details.h - many jobs with all that the cluster has of them: lists leave out their args. */
#ifndef KTH_CLIENT_LIB_CALLS_JOB_DETAILS_H
#define KTH_CLIENT_LIB_CALLS_JOB_DETAILS_H

#include "client/lib/core/client.h"

/* Asks for the jobs with these ids, several at a time, and gives each to @take in that order, which may stop it all with
 * another status than KTH_OK. The job is gone after the call. Passes over ids that no job has. Jobs come with their traces, if
 * the cluster knows any. */
enum kth_status job_details_get(struct kth_client *client, const struct kth_id *ids, size_t count,
                                enum kth_status (*take)(void *context, const struct kth_job *job),
                                void *context);

#endif
