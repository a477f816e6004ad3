/* queues.c - Routes for queues, their job counts and their settings. */
#include <string.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/bulk/list.h"
#include "rpc/api/bulk/list_export.h"
#include "rpc/api/parse/queue_fields.h"
#include "rpc/api/routes.h"
#include "rpc/json/queue_json.h"

/* ---- List ---- */

static bool put_row(struct list *list, struct reader *reader)
{
    struct queue_row row;
    if (!queue_row_next(reader, &row)) return false;
    if (list->whole != NULL) {
        list_export_add(list->whole, row.name);
    } else {
        queue_json_row(&list->out, &row);
    }
    return true;
}

static void encode_one(struct slice key, struct buffer *to)
{
    command_encode_queue_name(to, QUERY_QUEUE, &(struct command_queue_name){.queue = key});
}

static bool put_one(struct list *list, const struct call *call)
{
    struct queue_result queue;
    if (queue_result_decode(call->body, &queue) != KTH_OK) return false;
    queue_json(&list->out, &queue, NULL);
    return true;
}

static const struct list_kind queues = {.name = "queues",
                                        .query = QUERY_QUEUES,
                                        .put_row = put_row,
                                        .encode_one = encode_one,
                                        .put_one = put_one};

void queues_list(struct api_request *request)
{
    list_show(request, &queues);
}

/* ---- Single queue ---- */

static void respond_queue(struct api_request *request, struct slice bytes,
                          const struct pause_result *pause)
{
    struct queue_result queue;
    if (api_reject_if_bad_result(request, queue_result_decode(bytes, &queue))) return;
    struct json_out *out = api_out(request);
    queue_json(out, &queue, pause);
    api_respond(request, 200);
}

static void on_queue(struct api_request *request)
{
    respond_queue(request, request->upstream.call.body, NULL);
}

/* Holds a paused queue's record while a second query fetches the details of the pause. */
struct saved_queue {
    uint32_t size;
    uint8_t bytes[KTH_QUEUE_NAME_MAX + 256];
};

/* Responds with the queue. Omits the pause details if the leader is too old to provide them. */
static void on_pause(struct api_request *request)
{
    const struct saved_queue *saved = request->handler_state;
    const struct call *call = &request->upstream.call;
    struct pause_result pause = {.since_ms = 0};
    bool is_known = call->status == KTH_OK && pause_result_decode(call->body, &pause) == KTH_OK &&
                    pause.since_ms > 0;
    respond_queue(request, slice_of(saved->bytes, saved->size), is_known ? &pause : NULL);
}

static void on_shown(struct api_request *request)
{
    struct queue_result queue;
    struct saved_queue saved = {.size = (uint32_t)request->upstream.call.body.size};
    const struct command_queue_name name = {.queue = request->names[0]};
    bool good = queue_result_decode(request->upstream.call.body, &queue) == KTH_OK;
    if (!good || queue.settings.paused == 0 || saved.size > sizeof saved.bytes) {
        on_queue(request);
        return;
    }
    memcpy(saved.bytes, request->upstream.call.body.data, saved.size);
    if (!api_state_copy(request, &saved, sizeof saved)) return;
    request->handles_errors = true;
    command_encode_queue_name(api_command(request), QUERY_PAUSE, &name);
    api_call(request, on_pause);
}

void queue_show(struct api_request *request)
{
    const struct command_queue_name query = {.queue = request->names[0]};
    command_encode_queue_name(api_command(request), QUERY_QUEUE, &query);
    api_call(request, on_shown);
}

void queue_delete(struct api_request *request)
{
    const struct command_queue_name name = {.queue = request->names[0]};
    command_encode_queue_name(api_command(request), COMMAND_QUEUE_DELETE, &name);
    api_call(request, api_respond_deleted);
}

/* ---- Settings ---- */

static void on_before(struct api_request *request)
{
    const struct call *call = &request->upstream.call;
    struct field_error fault = {.status = KTH_OK};
    struct queue_result before = {.rate_left = 0};
    struct command_queue_set set = {.queue = request->names[0]};
    if (call->status != KTH_ERR_NOT_FOUND && api_reject_if_call_failed(request)) return;
    if (call->status == KTH_OK && queue_result_decode(call->body, &before) != KTH_OK) {
        api_reject_bad_result(request);
        return;
    }
    set.settings = before.settings;
    set.mask = queue_settings_read(request->body, &request->texts, &set.settings, &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    request->handles_errors = false;
    command_encode_queue_set(api_command(request), &set);
    api_call(request, on_queue);
}

void queue_set(struct api_request *request)
{
    request->handles_errors = true;
    const struct command_queue_name query = {.queue = request->names[0]};
    command_encode_queue_name(api_command(request), QUERY_QUEUE, &query);
    api_call(request, on_before);
}

/* ---- Pause and resume ---- */

static void set_paused(struct api_request *request, bool paused)
{
    const struct command_queue_set set = {
        .queue = request->names[0], .mask = KTH_QUEUE_PAUSED, .settings = {.paused = paused}};
    command_encode_queue_set(api_command(request), &set);
    api_call(request, on_queue);
}

/* Handles the result of a pause command. Repeats the command without a reason if the cluster is
 * below feature level 3 or the leader is too old to support reasons. */
static void on_paused(struct api_request *request)
{
    const struct call *call = &request->upstream.call;
    request->handles_errors = false;
    if (call->status == KTH_ERR_VERSION || call->status == KTH_ERR_FORMAT) {
        set_paused(request, true);
    } else if (!api_reject_if_call_failed(request)) {
        on_queue(request);
    }
}

void queue_pause(struct api_request *request)
{
    static const char *const keys[] = {"reason"};
    struct fields fields;
    /* Ignore unknown keys, because releases up to 0.2 ignored the whole body. */
    fields_init_shown(&fields, request->body, keys, 1, &request->texts);
    const struct command_queue_pause pause = {
        .queue = request->names[0], .reason = field_text(&fields, 0, KTH_PAUSE_REASON_MAX)};
    if (api_reject_if_invalid(request, &fields.fault)) return;
    request->handles_errors = true;
    command_encode_queue_pause(api_command(request), &pause);
    api_call(request, on_paused);
}

void queue_resume(struct api_request *request)
{
    set_paused(request, false);
}
