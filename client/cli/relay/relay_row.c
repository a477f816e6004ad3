#include "client/cli/relay/relay_row.h"

#include <string.h>

#include "client/lib/calls/enqueue_late.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/job_options.h"

/* Parses the priority, and returns false if it is invalid. The table's CHECK constraints normally
 * prevent an invalid priority, but a user may have changed the constraints. */

static bool priority_read(const char *text, uint16_t *priority_out)
{
    uint64_t priority = 0;
    if (!json_u64(slice_text(text), &priority) || priority > KTH_PRIORITY_MAX) return false;
    *priority_out = (uint16_t)priority;
    return true;
}

/* Parses run_at, and returns false if it is invalid. A time before 1970 becomes 0, which means
 * now. */
static bool time_read(const char *text, uint64_t *ms_out)
{
    *ms_out = 0;
    if (text[0] == '\0' || text[0] == '-') return true;
    return json_u64(slice_text(text), ms_out) && *ms_out <= KTH_TIME_MS_MAX;
}

/* Parses a spool line and returns the status. The line must produce an identical job each time it
 * is sent, so it needs a job id. */
static enum kth_status line_read(struct slice text, struct job_line *line, struct job_fields *job,
                                 struct error *err)
{
    enum kth_status status = job_line_open(line, text, JOB_FORMAT_SPOOL, job, err);
    if (status != KTH_OK || !kth_id_is_zero(&job->spec.id)) return status;
    job_line_close(line);
    return error_set(
        err, KTH_ERR_INVALID,
        "id: is required, so that the relay can resend the job without creating a duplicate");
}

/* Decodes the whitespace form of a trace, at the end of a spool line, into @memory. Returns an empty
 * slice if the trace is missing or invalid, because the cluster would reject its job.
 *
 * Each bit is a space (0) or a tab (1). A relay keeps the whitespace when it rewrites a file. */
static struct slice trace_decode(struct slice line, uint8_t memory[KTH_TRACE_MAX])
{
    size_t begin = line.size;
    while (begin > 0 && (line.data[begin - 1] == ' ' || line.data[begin - 1] == '\t')) {
        begin--;
    }
    size_t bits = line.size - begin;
    if (bits % 8 != 0 || bits / 8 > KTH_TRACE_MAX) return slice_of(NULL, 0);
    memset(memory, 0, bits / 8);
    for (size_t i = 0; i < bits; i++) {
        if (line.data[begin + i] == '\t') memory[i / 8] |= (uint8_t)(0x80u >> (i % 8));
    }
    const struct slice trace = slice_of(memory, bits / 8);
    return text_is_printable_utf8(trace) ? trace : slice_of(NULL, 0);
}

static enum kth_status columns_read(const struct relay_row *row, struct job_line *line,
                                    struct job_fields *job, struct error *err)
{
    job->spec.worker = slice_text(row->worker);
    job->spec.queue = slice_text(row->queue);
    job->spec.args = row->args;
    if (!kth_id_parse(row->id, &job->spec.id) || kth_id_is_zero(&job->spec.id)) {
        return error_set(err, KTH_ERR_INVALID, "id: expected a nonzero UUID");
    }
    if (!priority_read(row->priority, &job->spec.priority)) {
        return error_set(err, KTH_ERR_INVALID, "priority: expected a number from 0 to 65535");
    }
    if (!time_read(row->run_at, &job->spec.schedule_at_ms)) {
        return error_set(err, KTH_ERR_INVALID,
                         "run_at: expected a time no later than the year 9999");
    }
    *line = (struct job_line){.options.data = NULL};
    if (row->options.size == 0) return KTH_OK;
    return job_line_open(line, row->options, JOB_FORMAT_OPTIONS, job, err);
}

/* A row without unique_replace needs its time too, or its job would look newer than a later row
 * that must replace it. Its duplicates are dropped, because all of an application's jobs pass
 * through the outbox, and stored duplicates could fill the cluster. */
static uint64_t outbox_call_time(const struct relay_row *row, const struct job_fields *job)
{
    if (job->unique.key.data == NULL || row->called_ms == 0) return 0;
    return row->called_ms | (job->unique.replace != 0 ? 0 : JOB_CALLED_DROP_DUPLICATE);
}

/* Returns the call time to send with @job, or 0 if the job needs none. */
static uint64_t call_time(const struct relay_row *row, const struct job_fields *job)
{
    if (job->unique.key.data == NULL && job->expiry.in_ms != 0 && row->called_ms != 0) {
        return row->called_ms;
    }
    if (row->line.size == 0) return outbox_call_time(row, job);
    if (job->unique.key.data == NULL && job->spec.schedule_in_ms == 0) return 0;
    return row->called_ms != 0 ? row->called_ms : CALL_TIME_UNKNOWN;
}

enum kth_status relay_row_job(const struct relay_row *row, struct job_line *line,
                              struct pending_job *job_out, struct error *err)
{
    struct job_fields job = {.tag_count = 0};
    enum kth_status status = row->line.size > 0 ? line_read(row->line, line, &job, err)
                                                : columns_read(row, line, &job, err);
    if (status != KTH_OK) return status;
    uint8_t trace[KTH_TRACE_MAX];
    if (row->line.size > 0 && job.trace.size == 0) job.trace = trace_decode(row->line, trace);
    job.called_ms = call_time(row, &job);
    if (job_line_encode(line, &job, job_out)) return KTH_OK;
    job_line_close(line);
    return error_set(err, job_out->status, "%s", job_out->error);
}
