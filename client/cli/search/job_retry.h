/* job_retry.h - Retries jobs by id, for `kathikon retry` and `cluster load --retry-held`. Each function
 * prints the outcomes, and returns an exit code. @flags are those of struct command_retry. */
#ifndef KTH_CLIENT_CLI_SEARCH_JOB_RETRY_H
#define KTH_CLIENT_CLI_SEARCH_JOB_RETRY_H

#include "client/cli/cli.h"
#include "raft_fsm/base/buffer.h"

/* Retries the jobs in the command's arguments, and stops at the first rejected job. */
int job_retry_arguments(struct cli *cli, uint8_t flags);

/* Initializes @ids as a list for job_retry_all(), whose items are of type struct kth_id. */
void job_retry_list_init(struct buffer *ids);

/* Retries the jobs in @ids, and continues after a rejected job. Returns the exit code of a timeout,
 * or else of the first failure. */
int job_retry_all(struct cli *cli, const struct buffer *ids, uint8_t flags);

#endif
