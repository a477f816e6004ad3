/* schedules.c - Routes for cron schedules, which create recurring jobs. */
#include <string.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/bulk/list.h"
#include "rpc/api/bulk/list_export.h"
#include "rpc/api/parse/schedule_fields.h"
#include "rpc/api/routes.h"
#include "rpc/json/job_json.h"
#include "rpc/json/settings_dump.h"

/* ---- Show ---- */

static void put_past(struct json_out *out, const struct schedule_past *past)
{
    json_open_object(out);
    if (past->occurrence_ms > 0) json_add_u64(out, "occurrence_ms", past->occurrence_ms);
    json_add_u64(out, "at_ms", past->at_ms);
    json_add_text(out, "outcome", slice_text(schedule_outcome_text(past->outcome)));
    if (past->missed > 0) json_add_u64(out, "missed", past->missed);
    if (!kth_id_is_zero(&past->job)) {
        json_add_id(out, "job", &past->job);
    }
    json_close_object(out);
}

static bool add_schedule(struct json_out *out, const struct schedule_row *row,
                         struct job_json_form form, struct buffer *unpacked)
{
    json_add_text(out, "name", row->name);
    json_add_text(out, "cron", row->cron);
    json_add_text(out, "zone", row->zone);
    json_add_text(out, "missed", slice_text(schedule_missed_words[row->missed % 3]));
    json_add_bool(out, "skip_overlap", row->overlap == SCHEDULE_OVERLAP_SKIP);
    json_add_bool(out, "paused", row->paused != 0);
    bool is_due = row->due_ms != 0 && row->due_ms != SCHEDULE_NEVER;
    json_add_u64_or_null(out, "due_at_ms", is_due, row->due_ms);
    json_add_u64(out, "jobs", row->jobs);
    json_put_key(out, "job");
    bool good = later_job_json(out, row->job, form, unpacked);
    json_add_array(out, "past");
    for (uint32_t i = 0; i < row->past_count; i++) {
        put_past(out, &row->past[i]);
    }
    json_close_array(out);
    return good;
}

static bool put_schedule(struct json_out *out, const struct schedule_row *row,
                         struct job_json_form form, struct buffer *unpacked)
{
    json_open_object(out);
    bool good = add_schedule(out, row, form, unpacked);
    if (!form.row) json_add_u64(out, "revision", row->revision);
    json_close_object(out);
    return good;
}

static bool put_row(struct list *list, struct reader *reader)
{
    struct schedule_row row;
    if (!schedule_row_next(reader, &row)) return false;
    if (list->whole != NULL) {
        list_export_add(list->whole, row.name);
        return true;
    }
    return put_schedule(&list->out, &row, (struct job_json_form){.row = true}, NULL);
}

static void encode_one(struct slice key, struct buffer *to)
{
    command_encode_schedule_name(to, QUERY_SCHEDULE, key);
}

static bool put_one(struct list *list, const struct call *call)
{
    struct reader reader;
    struct schedule_row row;
    reader_init(&reader, call->body);
    if (!schedule_row_next(&reader, &row)) return false;
    json_open_object(&list->out);
    bool good = add_schedule(&list->out, &row, (struct job_json_form){.row = false},
                             list->request->unpacked);
    schedule_dump_add_record(&list->out, row.job);
    json_close_object(&list->out);
    return good;
}

static const struct list_kind schedules = {.name = "schedules",
                                           .query = QUERY_SCHEDULES,
                                           .put_row = put_row,
                                           .encode_one = encode_one,
                                           .put_one = put_one};

void schedules_list(struct api_request *request)
{
    list_show(request, &schedules);
}

static void on_schedule(struct api_request *request)
{
    struct reader reader;
    struct schedule_row row;
    const struct job_json_form form = {.text_only = api_wants_text(request)};
    if (api_reject_if_memory_full(request)) return;
    reader_init(&reader, request->upstream.call.body);
    bool good = schedule_row_next(&reader, &row) &&
                put_schedule(api_out(request), &row, form, request->unpacked);
    api_respond_if_valid(request, 200, good);
}

void schedule_show(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    api_payloads(request, &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    encode_one(request->names[0], api_command(request));
    api_call(request, on_schedule);
}

/* ---- Create and update ---- */

static void on_set(struct api_request *request)
{
    static const char *const outcomes[] = {"same", "created", "changed"};
    struct schedule_set_result result;
    if (api_reject_if_bad_result(
            request, schedule_set_result_decode(request->upstream.call.body, &result))) {
        return;
    }
    struct json_out *out = api_object(request);
    json_add_text(out, "name", request->names[0]);
    json_add_text(out, "outcome", slice_text(outcomes[result.what % 3]));
    json_add_u64(out, "revision", result.revision);
    api_respond_object(request, result.what == SCHEDULE_CREATED ? 201 : 200);
}

/* Responds to a dry run with the next due times. Nothing is stored. */
static void on_times(struct api_request *request)
{
    struct node_result result;
    if (!node_result_decode(request->upstream.call.body, &result)) {
        api_reject_bad_result(request);
        return;
    }
    if (!result.good) {
        char message[FAULT_TEXT_SIZE];
        size_t size = result.text.size < sizeof message ? result.text.size : sizeof message - 1;
        memcpy(message, result.text.data, size);
        message[size] = '\0';
        api_reject(request, KTH_ERR_INVALID, strncmp(message, "cron", 4) == 0 ? "cron" : "zone",
                   message);
        return;
    }
    struct json_out *out = api_object(request);
    json_add_raw(out, "due_at_ms", result.text);
    api_respond_object(request, 200);
}

void schedule_set(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    struct buffer *command = api_command(request);
    bool dry = schedule_read(request->body, request->names[0], &request->texts, command, &fault);
    if (!api_reject_if_invalid(request, &fault)) api_call(request, dry ? on_times : on_set);
}

void schedule_pause(struct api_request *request)
{
    command_encode_schedule_name(api_command(request), COMMAND_SCHEDULE_PAUSE, request->names[0]);
    api_call(request, on_set);
}

void schedule_resume(struct api_request *request)
{
    command_encode_schedule_name(api_command(request), COMMAND_SCHEDULE_RESUME, request->names[0]);
    api_call(request, on_set);
}

void schedule_delete(struct api_request *request)
{
    command_encode_schedule_name(api_command(request), COMMAND_SCHEDULE_DELETE, request->names[0]);
    api_call(request, api_respond_deleted);
}

/* ---- Run now ---- */

static void on_run(struct api_request *request)
{
    struct moved_result moved;
    if (api_reject_if_bad_result(request,
                                 moved_result_decode(request->upstream.call.body, &moved))) {
        return;
    }
    struct json_out *out = api_object(request);
    json_add_id(out, "id", request->handler_state);
    json_add_text(out, "state",
                  slice_text(moved.state == 0 ? "gone" : kth_job_state_text(moved.state)));
    api_respond_object(request, 200);
}

void schedule_run(struct api_request *request)
{
    static const char *const keys[] = {"id"};
    struct fields fields;
    fields_init(&fields, request->body, keys, 1, &request->texts);
    struct kth_id id = field_id(&fields, 0);
    if (kth_id_is_zero(&id)) id = api_new_id(request, 0, &fields.fault);
    if (api_reject_if_invalid(request, &fields.fault) || !api_state_copy(request, &id, sizeof id)) {
        return;
    }
    command_encode_schedule_run(
        api_command(request), &(struct command_schedule_run){.id = id, .name = request->names[0]});
    api_call(request, on_run);
}
