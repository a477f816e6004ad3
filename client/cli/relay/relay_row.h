/* relay_row.h - the job that a row of the outbox is, or a line of a spool. Pure: it gives the same bytes in every release, or
 * the cluster would take a repeat for another job. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_ROW_H
#define KTH_CLIENT_CLI_RELAY_RELAY_ROW_H

#include "client/cli/jobs/job_line.h"

/* As the database gives it, each a text. */
struct relay_row {
    struct slice line; /* of a spool, with all that the job has; empty: what follows */
    uint64_t seq;
    const char *id;
    const char *worker;
    struct slice args;
    const char *queue;
    const char *priority;
    const char *run_at;   /* ms since 1970, "" for none, or "infinity" */
    struct slice options; /* empty: none */
};

/* @job_out points into @row and @line; close that. Else @err says why it can be no job, and there is nothing to
 * close. */
enum kth_status relay_row_job(const struct relay_row *row, struct job_line *line,
                              struct kth_new_job *job_out, struct error *err);

#endif
