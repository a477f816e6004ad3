/* timed_keys.h - Warns before a command frees unique keys whose period has not ended.
 *
 * The functions that query the cluster return CLI_OK unless it is unreachable, because a user may be
 * allowed to remove jobs without being allowed to inspect them. */
#ifndef KTH_CLIENT_CLI_JOBS_TIMED_KEYS_H
#define KTH_CLIENT_CLI_JOBS_TIMED_KEYS_H

#include "client/cli/jobs/job_pages.h"

/* Returns true if @job has a timed key whose period lasts beyond now. */
bool timed_key_is_active(const struct kth_job *job);

/* Returns true if @job has a timed key whose period is over. */
bool timed_key_has_ended(const struct kth_job *job);

/* Warns that deleting @job frees its key, and returns true, if that key is active. */
bool timed_key_warn(const struct kth_job *job);

/* Each of these functions warns about the first affected job, and returns the exit code. */
int timed_keys_check_ids(struct cli *cli); /* Checks the command's arguments. */
int timed_keys_check_pages(const struct cli *cli, job_pages_fn *page, const void *filter);
int timed_keys_check_purge(const struct cli *cli, const char *queue, const struct kth_purge *purge);

#endif
