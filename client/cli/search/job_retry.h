/* job_retry.h - Retries jobs by id, for `kathikon retry` and `cluster load --retry-held`. Each function
 * prints its outcome, and returns an exit code. @flags are those of struct command_retry. */
#ifndef KTH_CLIENT_CLI_SEARCH_JOB_RETRY_H
#define KTH_CLIENT_CLI_SEARCH_JOB_RETRY_H

#include "client/cli/cli.h"
#include "client/cli/search/retry_graph.h"

/* Prints the new state of a job after an action. */
int job_state_print(const struct cli *cli, const struct kth_id *id, uint8_t state);

/* Retries the job with the id @text. */
int job_retry_one(struct cli *cli, const char *text, uint8_t flags, bool is_strict);

/* Looks up job @id, and adds it to @graph. */
int job_retry_add(struct cli *cli, const struct kth_id *id, struct retry_graph *graph);

/* Retries the jobs of @graph, and continues after a rejected job. Returns the exit code of a timeout,
 * or else of the first failure. */
int job_retry_all(struct cli *cli, struct retry_graph *graph, uint8_t flags);

#endif
