/* job_line.h - Reads a job from a line of JSON. */
#ifndef KTH_CLIENT_CLI_INPUT_JOB_LINE_H
#define KTH_CLIENT_CLI_INPUT_JOB_LINE_H

#include "client/cli/input/json_line.h"
#include "client/lib/core/pending_job.h"
#include "rpc/json/job_format.h"

/* Owns the memory that the job points to. */
struct job_line {
    struct line line;
    struct buffer options;
};

/* Parses the JSON object @text into @job. The caller fills @job with default values first. On
 * failure, sets @err and returns its status, and @line does not need to be closed. */
enum kth_status job_line_open(struct job_line *line, struct slice text, enum job_format format,
                              struct job_fields *job, struct error *err);

/* Like job_line_open(), but reads the JSON object that is already open in `line->line`. The object
 * stays open on failure. */
enum kth_status job_line_read(struct job_line *line, enum job_format format, struct job_fields *job,
                              struct error *err);

/* Calls pending_job_init() with the memory of @line, and returns its result. Call it only once. */
bool job_line_encode(struct job_line *line, const struct job_fields *fields,
                     struct pending_job *job);

void job_line_close(struct job_line *line);

#endif
