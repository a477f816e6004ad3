#include "client/cli/jobs/job_result.h"

#include "client/cli/cli.h"
#include "client/cli/output.h"
#include "client/lib/core/dropped_result.h"
#include "rpc/json/json_read.h"

#define CAUSE_MAX 800u

bool job_result_report_dropped(const struct kth_job *job)
{
    struct slice json;
    struct buffer cause;
    char id[KTH_ID_TEXT_SIZE];
    char text[CAUSE_MAX + 4];
    if (!dropped_result_parse(slice_of(job->result.data, job->result.size), &json)) return false;
    buffer_init(&cause, json.size);
    (void)json_text(json, &cause);
    kth_id_format(&job->id, id);
    cli_message("job %s has completed, but its result was dropped: %s", id,
                sanitize_text(&(struct kth_bytes){cause.data, cause.size}, CAUSE_MAX, text));
    buffer_release(&cause);
    return true;
}
