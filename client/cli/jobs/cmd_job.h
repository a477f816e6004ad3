/* cmd_job.h - The JSON form of a job, which `search` shares with `show` and `jobs`. */
#ifndef KTH_CLIENT_CLI_JOBS_CMD_JOB_H
#define KTH_CLIENT_CLI_JOBS_CMD_JOB_H

#include "client/cli/cli.h"

/* Adds the keys that every job in a list has to the open JSON object. */
void job_output(const struct kth_job *job);

#endif
