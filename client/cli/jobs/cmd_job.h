/* cmd_job.h - The parts of `show` and `jobs` that other commands share. */
#ifndef KTH_CLIENT_CLI_JOBS_CMD_JOB_H
#define KTH_CLIENT_CLI_JOBS_CMD_JOB_H

#include "client/cli/cli.h"

/* Adds the keys that every job in a list has to the open JSON object. */
void job_output(const struct kth_job *job);

/* Returns the queue from which a dead-letter rule moved @job, or an empty name. */
struct kth_bytes job_moved_from(const struct kth_job *job);

#endif
