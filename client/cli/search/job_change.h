/* job_change.h - Changes and moves jobs by id. */
#ifndef KTH_CLIENT_CLI_SEARCH_JOB_CHANGE_H
#define KTH_CLIENT_CLI_SEARCH_JOB_CHANGE_H

#include "client/cli/cli.h"

/* Applies @change to the jobs in the command's arguments, and returns the exit code. Unless @in_ms is 0,
 * that delay on the cluster's clock replaces the time in @change. */
int job_change_arguments(struct cli *cli, const struct kth_change *change, uint64_t in_ms);

#endif
