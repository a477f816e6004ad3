/* job_cancel.h - Cancels jobs by id, so that the cancel starts none of them. */
#ifndef KTH_CLIENT_CLI_SEARCH_JOB_CANCEL_H
#define KTH_CLIENT_CLI_SEARCH_JOB_CANCEL_H

#include "client/cli/cli.h"

/* Runs `kathikon cancel ID...`, and returns the exit code. */
int job_cancel_arguments(struct cli *cli);

#endif
