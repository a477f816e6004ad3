/* job_cause.h - Shows why a job waits, as the leader explains it. The output is empty if the
 * job is not waiting, or if the user may not inspect its queue. */
#ifndef KTH_CLIENT_CLI_JOBS_JOB_CAUSE_H
#define KTH_CLIENT_CLI_JOBS_JOB_CAUSE_H

#include "client/cli/ids/id_pages.h"

/* Begins the queries for the job of @row, which must be done before the following functions run. */
void job_cause_ask(const struct id_page *page, struct id_row *row);

/* Prints the cause as lines of `kathikon show`. */
void job_cause_print(const struct id_row *row);

/* Adds the cause to the open JSON object. */
void job_cause_put(const struct id_row *row);

#endif
