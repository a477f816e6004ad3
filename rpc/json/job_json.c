#include "rpc/json/job_json.h"

#include "raft_fsm/base/text.h"
#include "raft_fsm/command/queries/operate.h"
#include "raft_fsm/command/types/schedule_commands.h"
#include "rpc/client/values/cause_text.h"
#include "rpc/client/values/job_match.h"
#include "rpc/client/values/payload.h"
#include "rpc/json/frameworks/envelope.h"
#include "rpc/json/job_dump.h"
#include "rpc/json/job_format.h"

static struct slice slice_from(struct kth_bytes bytes)
{
    return slice_of(bytes.data, bytes.size);
}

static void put_time(struct json_out *out, const char *key, uint64_t ms)
{
    if (ms != 0) json_add_u64(out, key, ms);
}

static enum job_format format_for(bool text_only)
{
    return text_only ? JOB_FORMAT_HTTP_TEXT : JOB_FORMAT_HTTP;
}

/* Returns false if compressed arguments are corrupt or do not fit into @unpacked. */
static bool put_args(struct json_out *out, const struct job_spec *spec, bool text_only,
                     struct buffer *unpacked)
{
    struct slice args = spec->args;
    if (spec->args_raw > 0) {
        buffer_clear(unpacked);
        uint8_t *to = buffer_grow(unpacked, spec->args_raw);
        if (to == NULL || !payload_unpack(args, spec->args_raw, to)) return false;
        args = buffer_slice(unpacked);
    }
    job_write_payload(out, "args", args, format_for(text_only));
    return true;
}

static void put_errors(struct json_out *out, const struct kth_job *job, bool last_only,
                       const struct error_worker *workers)
{
    uint32_t first = last_only && job->error_count > 0 ? job->error_count - 1 : 0;
    json_add_array(out, "errors");
    for (uint32_t i = first; i < job->error_count; i++) {
        json_open_object(out);
        json_add_u64(out, "at_ms", job->errors[i].at_ms);
        json_add_u64(out, "attempt", job->errors[i].attempt);
        json_add_text(out, "reason", slice_from(job->errors[i].reason));
        if (workers != NULL && error_worker_is_known(&workers[i])) {
            json_add_text(out, "worker_name", workers[i].name);
            json_add_text(out, "host", workers[i].host);
            json_add_u64(out, "pid", workers[i].pid);
        }
        json_close_object(out);
    }
    json_close_array(out);
    json_add_u64(out, "errors_dropped", job->errors_dropped + first);
}

static void put_history(struct json_out *out, const struct kth_job *job)
{
    json_add_array(out, "history");
    for (uint32_t i = 0; i < job->history_count; i++) {
        const struct kth_job_history *event = &job->history[i];
        json_open_object(out);
        json_add_u64(out, "at_ms", event->at_ms);
        json_add_text(out, "event", slice_text(kth_job_event_text(event->event)));
        if (event->from != 0) {
            json_add_text(out, "from", slice_text(kth_job_state_text(event->from)));
        }
        json_add_text(out, "to", slice_text(kth_job_state_text(event->to)));
        if (event->who != 0) json_add_u64(out, "session", event->who);
        json_close_object(out);
    }
    json_close_array(out);
    json_add_u64(out, "history_dropped", job->history_dropped);
}

static void put_times(struct json_out *out, const struct kth_job *job)
{
    put_time(out, "inserted_at_ms", job->inserted_at_ms);
    put_time(out, "scheduled_at_ms", job->scheduled_at_ms);
    put_time(out, "available_at_ms", job->available_at_ms);
    put_time(out, "started_at_ms", job->started_at_ms);
    put_time(out, "completed_at_ms", job->completed_at_ms);
    put_time(out, "cancelled_at_ms", job->cancelled_at_ms);
    put_time(out, "discarded_at_ms", job->discarded_at_ms);
}

static void put_work(struct json_out *out, const struct kth_job *job)
{
    if (job->state == KTH_JOB_EXECUTING) {
        json_add_id(out, "session", &job->session);
        json_add_digits(out, "token", job->token);
    }
    if (job->percent == 0 && job->note.size == 0) return;
    json_add_object(out, "progress");
    json_add_u64(out, "percent", job->percent);
    json_add_text(out, "note", slice_from(job->note));
    json_close_object(out);
}

bool job_run_ms(const struct kth_job *job, uint64_t *ms_out)
{
    uint64_t end_ms = job->state == KTH_JOB_COMPLETED ? job->completed_at_ms : 0;
    for (size_t i = 0; i < job->history_count; i++) {
        if (job->history[i].from == KTH_JOB_EXECUTING) end_ms = job->history[i].at_ms;
    }
    if (job->state == KTH_JOB_EXECUTING || job->started_at_ms == 0 || end_ms < job->started_at_ms) {
        return false;
    }
    *ms_out = end_ms - job->started_at_ms;
    return true;
}

static void put_moved_from(struct json_out *out, const struct kth_job *job)
{
    struct slice queue;
    if (job_option_find(slice_from(job->options), JOB_OPTION_MOVED_FROM, &queue)) {
        json_add_text(out, "moved_from", queue);
    }
}

void job_link_json(struct json_out *out, const struct kth_job *job)
{
    struct job_link link;
    if (!job_link_find(slice_from(job->options), &link)) return;
    json_add_object(out, "link");
    json_add_text(out, "kind", slice_text(link_kind_name(link.kind)));
    if (!kth_id_is_zero(&link.id)) {
        json_add_id(out, link.kind == LINK_BATCH ? "batch" : "job", &link.id);
    }
    json_add_bool(out, "resumes", link.resumes);
    json_close_object(out);
}

static void put_found(struct json_out *out, const struct kth_job *job)
{
    const struct slice args = slice_from(job->args);
    json_add_u64(out, "since_at_ms", job_since_ms(job));
    uint64_t run_ms;
    if (job_run_ms(job, &run_ms)) json_add_u64(out, "run_ms", run_ms);
    if (args.size > 0 && text_is_utf8(args)) json_add_text(out, "args_start", args);
}

bool job_json(struct json_out *out, const struct kth_job *job, struct job_json_form form,
              struct buffer *unpacked)
{
    struct job_fields fields;
    struct kth_id rerun_of;
    struct slice args = {NULL, 0};
    bool good = true;
    job_fields_of_job(job, &fields);
    json_open_object(out);
    json_add_id(out, "id", &job->id);
    json_add_text(out, "state", slice_text(kth_job_state_text(job->state)));
    job_write(out, &fields, format_for(form.text_only));
    json_add_u64(out, "attempts", job->attempts);
    json_add_u64(out, "seq", job->seq);
    json_add_bool(out, "cancel_requested", job->cancel_requested);
    put_times(out, job);
    put_moved_from(out, job);
    if (form.export == NULL) job_link_json(out, job);
    put_work(out, job);
    if (kth_job_rerun_of(job, &rerun_of)) {
        json_add_id(out, "rerun_of", &rerun_of);
    }
    put_errors(out, job, form.row, form.workers);
    if (job_is_hidden(job)) {
        json_add_bool(out, "contents_hidden", true);
    } else if (!form.row || form.args) {
        good = put_args(out, &fields.spec, form.text_only, unpacked);
        if (good) args = job->args_raw > 0 ? buffer_slice(unpacked) : slice_from(job->args);
    }
    if (!form.row) put_history(out, job);
    if (form.export == NULL) envelope_json(out, slice_from(job->options), args);
    if (form.found) put_found(out, job);
    if ((!form.row || form.result) && job->result.size > 0) {
        job_write_payload(out, "result", slice_from(job->result), format_for(form.text_only));
    }
    if (form.export != NULL) job_dump_add_record(out, form.export, form.cluster_id);
    json_close_object(out);
    return good;
}

bool claimed_json(struct json_out *out, const struct claimed_job *job, bool text_only,
                  struct buffer *unpacked)
{
    const struct job_spec spec = {.queue = job->queue,
                                  .worker = job->worker,
                                  .args = job->args,
                                  .args_raw = job->args_raw,
                                  .options = job->options,
                                  .priority = job->priority,
                                  .max_attempts = job->max_attempts,
                                  .lease_ms = job->lease_ms};
    struct job_fields fields;
    job_fields_of_stored(&spec, job->inserted_at_ms, &fields);
    json_open_object(out);
    json_add_id(out, "id", &job->id);
    json_add_digits(out, "token", job->token);
    job_write(out, &fields, format_for(text_only));
    json_add_u64(out, "attempt", job->attempt);
    put_time(out, "inserted_at_ms", job->inserted_at_ms);
    put_time(out, "scheduled_at_ms", job->scheduled_at_ms);
    struct job_occurrence occurrence;
    if (job_occurrence_find(job->options, &occurrence)) {
        json_add_text(out, "schedule", occurrence.schedule);
        json_add_u64(out, "occurrence_ms", occurrence.at_ms);
    }
    bool good = put_args(out, &spec, text_only, unpacked);
    json_close_object(out);
    return good;
}

bool later_job_json(struct json_out *out, struct slice job, struct job_json_form form,
                    struct buffer *unpacked)
{
    struct job_spec spec;
    struct job_fields fields;
    schedule_job_decode(job, &spec);
    job_fields_decode(&spec, &fields);
    json_open_object(out);
    job_write(out, &fields, format_for(form.text_only));
    bool is_hidden = job_template_is_hidden(job);
    if (is_hidden) json_add_bool(out, "contents_hidden", true);
    bool good = form.row || is_hidden || put_args(out, &spec, form.text_only, unpacked);
    json_close_object(out);
    return good;
}
