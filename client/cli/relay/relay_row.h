/* relay_row.h - Converts an outbox row or a spool line into a job.
 *
 * The conversion must produce the same bytes in every release. Otherwise the cluster would treat a
 * resent row as a different job with the same id. Only the trace and the call time may differ. */
#ifndef KTH_CLIENT_CLI_RELAY_RELAY_ROW_H
#define KTH_CLIENT_CLI_RELAY_RELAY_ROW_H

#include "client/cli/input/job_line.h"

/* An outbox row with its columns in PostgreSQL's text format, or a spool line. */
struct relay_row {
    struct slice line; /* A spool line. If it is not empty, the columns are unused. */
    /* When the producer enqueued the job, in Unix milliseconds, or 0 if that time is unknown. */
    uint64_t called_ms;
    uint64_t seq;
    const char *id;
    const char *worker;
    struct slice args;
    const char *queue;
    const char *priority;
    const char *run_at;   /* Milliseconds since 1970, "infinity", or "" if not set. */
    struct slice options; /* Empty if not set. */
    bool is_delivered;    /* An earlier round has delivered the row, but could not delete it. */
};

/* Fills @job_out, which points into @row and @line, and returns the status. After KTH_OK the caller
 * must close @line. On failure, @err has the reason and there is nothing to close. */
enum kth_status relay_row_job(const struct relay_row *row, struct job_line *line,
                              struct pending_job *job_out, struct error *err);

#endif
