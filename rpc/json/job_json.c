#include "rpc/json/job_json.h"

#include "raft_fsm/base/text.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/types/schedule_commands.h"
#include "rpc/client/values/payload.h"
#include "rpc/json/payload_json.h"

static struct slice slice_from(struct kth_bytes bytes)
{
    return slice_of(bytes.data, bytes.size);
}

static void put_time(struct json_out *out, const char *key, uint64_t ms)
{
    if (ms != 0) json_add_u64(out, key, ms);
}

/* ---- Options ---- */

static void put_tags(struct json_out *out, struct slice options)
{
    struct reader reader;
    struct slice tags = slice_of(NULL, 0);
    json_add_array(out, "tags");
    if (options.size > 0) (void)job_option_find(options, JOB_OPTION_TAGS, &tags);
    reader_init(&reader, tags);
    while (reader_left(&reader) > 0) {
        uint8_t size = read_u8(&reader);
        json_put_text(out, read_slice(&reader, size));
    }
    json_close_array(out);
}

static void put_unique(struct json_out *out, const struct job_unique *unique)
{
    json_add_text(out, "unique_key", unique->key);
    json_put_key(out, "unique_until");
    if (unique->until == KTH_UNIQUE_SPAN) {
        json_put_u64(out, unique->span_ms);
    } else {
        json_put_text(out, slice_text(unique->until == KTH_UNIQUE_START ? "start" : "done"));
    }
}

static void put_after(struct json_out *out, const struct job_after *after)
{
    static const char *const texts[] = {"cancel", "run", "wait"};
    json_add_array(out, "after");
    for (uint32_t i = 0; i < after->count; i++) {
        struct kth_id id = job_after_at(after, i);
        json_put_id(out, &id);
    }
    json_close_array(out);
    json_add_text(out, "if_failed",
                  slice_text(texts[after->failed <= JOB_AFTER_WAIT ? after->failed : 0]));
}

static void put_options(struct json_out *out, struct slice options, bool text_only)
{
    struct job_unique unique;
    struct job_after after;
    struct slice value;
    struct kth_id batch;
    put_tags(out, options);
    if (options.size == 0) return;
    if (job_option_find(options, JOB_OPTION_META, &value)) {
        payload_json(out, "meta", value, text_only);
    }
    if (job_unique_find(options, &unique)) put_unique(out, &unique);
    if (job_batch_find(options, &batch)) {
        json_add_id(out, "batch", &batch);
    }
    if (job_after_find(options, &after)) put_after(out, &after);
    if (job_option_find(options, JOB_OPTION_TRACE, &value)) json_add_text(out, "trace", value);
}

/* ---- Arguments ---- */

static bool put_args(struct json_out *out, struct slice args, uint32_t raw, bool text_only,
                     struct buffer *unpacked)
{
    if (raw > 0) {
        buffer_clear(unpacked);
        uint8_t *to = buffer_grow(unpacked, raw);
        if (to == NULL || !payload_unpack(args, raw, to)) return false;
        args = buffer_slice(unpacked);
    }
    payload_json(out, "args", args, text_only);
    return true;
}

/* ---- Whole jobs ---- */

static void put_errors(struct json_out *out, const struct kth_job *job, bool last_only)
{
    uint32_t first = last_only && job->error_count > 0 ? job->error_count - 1 : 0;
    json_add_array(out, "errors");
    for (uint32_t i = first; i < job->error_count; i++) {
        json_open_object(out);
        json_add_u64(out, "at_ms", job->errors[i].at_ms);
        json_add_u64(out, "attempt", job->errors[i].attempt);
        json_add_text(out, "reason", slice_from(job->errors[i].reason));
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

uint64_t job_since_ms(const struct kth_job *job)
{
    uint32_t events = job->history_count;
    return events == 0 ? job->inserted_at_ms : job->history[events - 1].at_ms;
}

static void put_found(struct json_out *out, const struct kth_job *job)
{
    const struct slice args = slice_from(job->args);
    json_add_u64(out, "since_at_ms", job_since_ms(job));
    if (args.size > 0 && text_is_utf8(args)) json_add_text(out, "args_start", args);
}

bool job_json(struct json_out *out, const struct kth_job *job, struct job_json_form form,
              struct buffer *unpacked)
{
    struct kth_id rerun_of;
    bool good = true;
    json_open_object(out);
    json_add_id(out, "id", &job->id);
    json_add_text(out, "state", slice_text(kth_job_state_text(job->state)));
    json_add_text(out, "queue", slice_from(job->queue));
    json_add_text(out, "worker", slice_from(job->worker));
    json_add_u64(out, "priority", job->priority);
    json_add_u64(out, "attempts", job->attempts);
    json_add_u64(out, "max_attempts", job->max_attempts);
    json_add_u64(out, "lease_ms", job->lease_ms);
    json_add_u64(out, "seq", job->seq);
    json_add_bool(out, "cancel_requested", job->cancel_requested);
    put_times(out, job);
    put_work(out, job);
    put_options(out, slice_from(job->options), form.text_only);
    if (kth_job_rerun_of(job, &rerun_of)) {
        json_add_id(out, "rerun_of", &rerun_of);
    }
    put_errors(out, job, form.row);
    if (!form.row) {
        good = put_args(out, slice_from(job->args), job->args_raw, form.text_only, unpacked);
        put_history(out, job);
    }
    if (form.found) put_found(out, job);
    if ((!form.row || form.result) && job->result.size > 0) {
        payload_json(out, "result", slice_from(job->result), form.text_only);
    }
    json_close_object(out);
    return good;
}

bool claimed_json(struct json_out *out, const struct claimed_job *job, bool text_only,
                  struct buffer *unpacked)
{
    json_open_object(out);
    json_add_id(out, "id", &job->id);
    json_add_digits(out, "token", job->token);
    json_add_text(out, "queue", job->queue);
    json_add_text(out, "worker", job->worker);
    json_add_u64(out, "attempt", job->attempt);
    json_add_u64(out, "max_attempts", job->max_attempts);
    json_add_u64(out, "lease_ms", job->lease_ms);
    json_add_u64(out, "priority", job->priority);
    put_time(out, "inserted_at_ms", job->inserted_at_ms);
    put_time(out, "scheduled_at_ms", job->scheduled_at_ms);
    put_options(out, job->options, text_only);
    bool good = put_args(out, job->args, job->args_raw, text_only, unpacked);
    json_close_object(out);
    return good;
}

bool later_job_json(struct json_out *out, struct slice job, struct job_json_form form,
                    struct buffer *unpacked)
{
    struct job_spec spec;
    bool good = true;
    schedule_job_decode(job, &spec);
    json_open_object(out);
    json_add_text(out, "worker", spec.worker);
    json_add_text(out, "queue", spec.queue);
    json_add_u64(out, "priority", spec.priority);
    if (spec.max_attempts > 0) json_add_u64(out, "max_attempts", spec.max_attempts);
    if (spec.lease_ms > 0) json_add_u64(out, "lease_ms", spec.lease_ms);
    put_options(out, spec.options, form.text_only);
    struct job_unique unique;
    if (spec.options.size > 0 && job_unique_find(spec.options, &unique) && unique.replace != 0) {
        json_add_bool(out, "unique_replace", true);
    }
    if (!form.row) good = put_args(out, spec.args, spec.args_raw, form.text_only, unpacked);
    json_close_object(out);
    return good;
}
