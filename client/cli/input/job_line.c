#include "client/cli/input/job_line.h"

#include <string.h>

static void reject_nul(const char *key, struct slice text, struct field_error *error)
{
    if (text.size == 0 || memchr(text.data, '\0', text.size) == NULL) return;
    field_error_set(error, KTH_ERR_INVALID, key, "%s: must not contain a NUL character", key);
}

enum kth_status job_line_read(struct job_line *line, enum job_format format, struct job_fields *job,
                              struct error *err)
{
    struct field_error error;
    if (job_read(line->line.object, format, &line->line.memory, job, &error)) {
        reject_nul("queue", job->spec.queue, &error);
        reject_nul("worker", job->spec.worker, &error);
        for (size_t i = 0; i < job->tag_count; i++) {
            reject_nul("tags", job->tags[i], &error);
        }
        reject_nul("unique_key", job->unique.key, &error);
        reject_nul("trace", job->trace, &error);
    }
    return error.status == KTH_OK ? KTH_OK : error_set(err, error.status, "%s", error.text);
}

enum kth_status job_line_open(struct job_line *line, struct slice text, enum job_format format,
                              struct job_fields *job, struct error *err)
{
    *line = (struct job_line){.options.data = NULL};
    enum kth_status status = line_open(&line->line, text, err);
    if (status != KTH_OK) return status;
    status = job_line_read(line, format, job, err);
    if (status != KTH_OK) job_line_close(line);
    return status;
}

bool job_line_encode(struct job_line *line, const struct job_fields *fields,
                     struct pending_job *job)
{
    buffer_init(&line->options, KTH_OPTIONS_MAX);
    return pending_job_init(job, fields, &line->options);
}

void job_line_close(struct job_line *line)
{
    buffer_release(&line->options);
    line_close(&line->line);
}
