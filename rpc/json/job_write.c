/* job_write.c - Writes a job's definition in any of the formats of job_format.h. */
#include <stdio.h>
#include <string.h>

#include "raft_fsm/base/text.h"
#include "rpc/json/job_format.h"
#include "rpc/json/payload_json.h"

static void write_dump_payload(struct json_out *out, const char *name, struct slice bytes)
{
    if (text_is_utf8(bytes)) {
        json_add_text(out, name, bytes);
        return;
    }
    json_add_object(out, name);
    json_put_key(out, "base64");
    json_put_base64(out, bytes);
    json_close_object(out);
}

/* Writes a payload for a line of a spool file. An earlier attempt to enqueue the job may have
 * reached the cluster, and the retry must have exactly the same bytes. The payload is therefore
 * written as text or base64, never as verbatim JSON. Text with control characters uses base64,
 * because escaping would enlarge it. `meta` always uses base64. */
static void write_line_payload(struct json_out *out, const char *name, struct slice bytes)
{
    char key[32];
    if (bytes.size == 0) return;
    bool as_text = strcmp(name, "meta") != 0 && text_is_printable_utf8(bytes);
    (void)snprintf(key, sizeof key, "%s_%s", name, as_text ? "text" : "base64");
    json_put_key(out, key);
    if (as_text) {
        json_put_text(out, bytes);
    } else {
        json_put_base64(out, bytes);
    }
}

void job_write_payload(struct json_out *out, const char *name, struct slice bytes,
                       enum job_format format)
{
    if (format == JOB_FORMAT_DUMP) {
        write_dump_payload(out, name, bytes);
    } else if (format == JOB_FORMAT_LINE) {
        write_line_payload(out, name, bytes);
    } else {
        payload_json(out, name, bytes, format == JOB_FORMAT_HTTP_TEXT);
    }
}

static void write_unique(struct json_out *out, const struct job_unique *unique,
                         enum job_format format)
{
    if (unique->key.data == NULL) return;
    json_add_text(out, "unique_key", unique->key);
    if (format == JOB_FORMAT_DUMP) {
        json_add_u64(out, "unique_until", unique->until);
        json_add_u64(out, "unique_ms", unique->span_ms);
    } else if (unique->until == KTH_UNIQUE_SPAN) {
        json_add_u64(out, "unique_until", unique->span_ms);
    } else {
        json_add_text(out, "unique_until",
                      slice_text(unique->until == KTH_UNIQUE_START ? "start" : "done"));
    }
    if (unique->replace != 0) json_add_bool(out, "unique_replace", true);
}

static void write_after(struct json_out *out, const struct job_fields *job, enum job_format format)
{
    uint8_t if_failed = job->if_failed <= JOB_AFTER_WAIT ? job->if_failed : JOB_AFTER_CANCEL;
    if (job->after_count == 0) return;
    json_add_array(out, "after");
    for (size_t i = 0; i < job->after_count; i++) {
        json_put_id(out, &job->after[i]);
    }
    json_close_array(out);
    if (format == JOB_FORMAT_DUMP) {
        json_add_u64(out, "if_failed", if_failed);
    } else {
        json_add_text(out, "if_failed", slice_text(job_after_failed_names[if_failed]));
    }
}

void job_write_group(struct json_out *out, const struct job_group *group)
{
    if (group->key.size == 0) return;
    json_add_text(out, "group", group->key);
    if (group->limit != 0) json_add_u64(out, "group_limit", group->limit);
    if (group->ordered) json_add_bool(out, "group_ordered", true);
    if (group->rate_count == 0) return;
    json_add_u64(out, "group_rate_count", group->rate_count);
    json_add_u64(out, "group_rate_period_ms", group->rate_period_ms);
}

void job_write_expiry(struct json_out *out, const struct job_expiry *expiry)
{
    if (expiry->at_ms != 0) json_add_u64(out, "expires_at_ms", expiry->at_ms);
    if (expiry->in_ms != 0) json_add_u64(out, "expires_in_ms", expiry->in_ms);
}

void job_write(struct json_out *out, const struct job_fields *job, enum job_format format)
{
    const struct job_spec *spec = &job->spec;
    bool dump = format == JOB_FORMAT_DUMP; /* A dump writes 0 for a number that is not set. */
    bool line = format == JOB_FORMAT_LINE; /* A line omits every field that is not set. */
    if (spec->queue.size > 0 || !line) json_add_text(out, "queue", spec->queue);
    json_add_text(out, "worker", spec->worker);
    if (spec->priority != 0 || !line) json_add_u64(out, "priority", spec->priority);
    if (spec->max_attempts != 0 || dump) json_add_u64(out, "max_attempts", spec->max_attempts);
    if (spec->lease_ms != 0 || dump) json_add_u64(out, "lease_ms", spec->lease_ms);
    if (spec->schedule_at_ms != 0 && line) {
        json_add_u64(out, "schedule_at_ms", spec->schedule_at_ms);
    }
    if (spec->schedule_in_ms != 0 && line) {
        json_add_u64(out, "schedule_in_ms", spec->schedule_in_ms);
    }
    if (job->tag_count > 0 || !line) {
        json_add_array(out, "tags");
        for (size_t i = 0; i < job->tag_count; i++) {
            json_put_text(out, job->tags[i]);
        }
        json_close_array(out);
    }
    if (job->meta.size > 0) job_write_payload(out, "meta", job->meta, format);
    write_unique(out, &job->unique, format);
    if (!kth_id_is_zero(&job->batch)) json_add_id(out, "batch", &job->batch);
    write_after(out, job, format);
    job_write_group(out, &job->group);
    job_write_expiry(out, &job->expiry);
    if (job->trace.size > 0) json_add_text(out, "trace", job->trace);
}
