#include "rpc/json/job_dump.h"

#include <stdio.h>

#include "rpc/json/job_format.h"

static struct slice slice_from(struct kth_bytes bytes)
{
    return slice_of(bytes.data, bytes.size);
}

void dump_add_cluster(struct json_out *out, uint64_t cluster_id)
{
    char text[17];
    if (cluster_id == 0) return;
    (void)snprintf(text, sizeof text, "%016llx", (unsigned long long)cluster_id);
    json_add_text(out, "cluster", slice_text(text));
}

void job_dump_add_record(struct json_out *out, const struct job_export *export, uint64_t cluster_id)
{
    struct job_export bare = *export;
    struct buffer record;
    bare.job.args = bare.job.result = (struct kth_bytes){.data = NULL};
    bare.job.args_raw = 0;
    buffer_init(&record, KTH_COMMAND_BYTES_MAX);
    job_export_encode(&record, &bare);
    if (record.failed) out->to->failed = true;
    dump_add_cluster(out, cluster_id);
    json_put_key(out, "record");
    json_put_base64(out, buffer_slice(&record));
    buffer_release(&record);
}

/* The readable keys describe the enqueue that would continue the job, because that is how a load
 * without the record uses them. The next two functions adjust the job's definition accordingly. */

/* Subtracts the job's age from the duration of its unique key, and drops a key that the job has
 * released. */
static void trim_unique(const struct job_export *export, uint64_t wall_ms,
                        struct job_unique *unique)
{
    uint64_t inserted_ms = export->job.inserted_at_ms;
    uint64_t age_ms = wall_ms > inserted_ms ? wall_ms - inserted_ms : 0;
    unique->span_ms = unique->span_ms > age_ms ? unique->span_ms - age_ms : 0;
    bool has_expired = unique->until == KTH_UNIQUE_SPAN && unique->span_ms == 0;
    if (unique->until != KTH_UNIQUE_DONE && (!export->holds_key || has_expired)) {
        unique->key = slice_of(NULL, 0);
    }
}

/* Keeps only the dependencies that the job still waits for. */
static void trim_dependencies(uint64_t waits_for, struct job_fields *fields)
{
    size_t kept = 0;
    for (size_t i = 0; i < fields->after_count; i++) {
        if ((waits_for >> i & 1) != 0) fields->after[kept++] = fields->after[i];
    }
    fields->after_count = kept;
}

void job_dump_add_line(struct json_out *out, const struct job_export *export,
                       const struct dump_source *source)
{
    const struct kth_job *job = &export->job;
    struct job_fields fields;
    job_fields_of_job(job, &fields);
    trim_unique(export, source->wall_ms, &fields.unique);
    trim_dependencies(export->waits_for, &fields);
    if (job->state >= KTH_JOB_COMPLETED) fields.batch = (struct kth_id){{0}};

    json_add_text(out, "kind", slice_text("job"));
    json_add_id(out, "id", &job->id);
    json_add_text(out, "state", slice_text(kth_job_state_text(job->state)));
    job_write(out, &fields, JOB_FORMAT_DUMP);
    job_write_payload(out, "args", fields.spec.args, JOB_FORMAT_DUMP);
    json_add_u64(out, "attempts", job->attempts);
    json_add_u64(out, "available_at_ms", job->available_at_ms);
    if (job->result.size > 0) {
        job_write_payload(out, "result", slice_from(job->result), JOB_FORMAT_DUMP);
    }
    if (job->error_count > 0) {
        struct slice reason = slice_from(job->errors[job->error_count - 1].reason);
        job_write_payload(out, "error", reason, JOB_FORMAT_DUMP);
    }
    job_dump_add_record(out, export, source->cluster_id);
}
