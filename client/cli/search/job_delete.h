/* job_delete.h - Deletes jobs by id. */
#ifndef KTH_CLIENT_CLI_SEARCH_JOB_DELETE_H
#define KTH_CLIENT_CLI_SEARCH_JOB_DELETE_H

#include "client/cli/cli.h"

/* Runs `kathikon delete ID...`, which stops at the first rejected job. Returns the exit code. */
int job_delete_arguments(struct cli *cli);

#endif
