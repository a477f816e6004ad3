/* job_cause.h - Shows why a job waits, as the leader explains it. Both functions show nothing if the
 * job is not waiting, or if the user may not inspect its queue. */
#ifndef KTH_CLIENT_CLI_JOBS_JOB_CAUSE_H
#define KTH_CLIENT_CLI_JOBS_JOB_CAUSE_H

#include <kathikon/kathikon.h>

/* Prints the cause as lines of `kathikon show`. */
void job_cause_print(struct kth_client *client, const struct kth_job *job);

/* Adds the cause to the open JSON object. */
void job_cause_put(struct kth_client *client, const struct kth_job *job);

#endif
