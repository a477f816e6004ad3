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

static void encode_facts(struct slice name, struct buffer *to)
{
    command_encode_query_queue_facts(to, &(struct query_queue_facts){.queue = name});
}

/* Decodes a result that describes a queue, with or without its attributes. */
static enum kth_status facts_decode(struct slice body, struct queue_facts *facts_out)
{
    *facts_out = (struct queue_facts){.attributes = {.revision = 0}};
    if (queue_result_decode(body, &facts_out->queue) == KTH_OK) return KTH_OK;
    return queue_facts_decode(body, facts_out);
}

static bool put_one(struct list *list, const struct call *call)
{
    struct queue_facts facts;
    if (queue_facts_decode(call->body, &facts) != KTH_OK) return false;
    queue_json(&list->out, &facts, NULL);
    return true;
}

static const struct list_kind queues = {.name = "queues",
                                        .query = QUERY_QUEUES,
                                        .put_row = put_row,
                                        .encode_one = encode_facts,
                                        .put_one = put_one};

void queues_list(struct api_request *request)
{
    list_show(request, &queues);
}

/* ---- Single queue ---- */

static void respond_queue(struct api_request *request, struct slice bytes,
                          const struct pause_result *pause)
{
    struct queue_facts facts;
    if (api_reject_if_bad_result(request, facts_decode(bytes, &facts))) return;
    queue_json(api_out(request), &facts, pause);
    api_respond(request, 200);
}

static void on_queue(struct api_request *request)
{
    respond_queue(request, request->upstream.call.body, NULL);
}

/* The result of QUERY_PAUSE, which is kept while the next query runs. */
struct saved_pause {
    size_t size;
    uint8_t bytes[KTH_USER_NAME_MAX + KTH_PAUSE_REASON_MAX + 64];
};

static void on_paused_queue(struct api_request *request)
{
    const struct saved_pause *saved = request->handler_state;
    struct pause_result pause = {.since_ms = 0};
    (void)pause_result_decode(slice_of(saved->bytes, saved->size), &pause);
    respond_queue(request, request->upstream.call.body, pause.since_ms > 0 ? &pause : NULL);
}

static void on_pause(struct api_request *request)
{
    const struct slice body = request->upstream.call.body;
    struct saved_pause saved = {.size = body.size};
    if (body.size == 0 || body.size > sizeof saved.bytes) {
        api_reject_bad_result(request);
        return;
    }
    memcpy(saved.bytes, body.data, body.size);
    if (!api_state_copy(request, &saved, sizeof saved)) return;
    encode_facts(request->names[0], api_command(request));
    api_call(request, on_paused_queue);
}

static void on_shown(struct api_request *request)
{
    const struct command_queue_name name = {.queue = request->names[0]};
    struct queue_result queue;
    if (api_reject_if_bad_result(request,
                                 queue_result_decode(request->upstream.call.body, &queue))) {
        return;
    }
    if (queue.settings.paused == 0) {
        encode_facts(name.queue, api_command(request));
        api_call(request, on_queue);
    } else {
        command_encode_queue_name(api_command(request), QUERY_PAUSE, &name);
        api_call(request, on_pause);
    }
}

/* Starts with QUERY_QUEUE, because that query requires the `monitor` permission. */
void queue_show(struct api_request *request)
{
    const struct command_queue_name name = {.queue = request->names[0]};
    command_encode_queue_name(api_command(request), QUERY_QUEUE, &name);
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
    struct queue_facts before = {.attributes = {.revision = 0}};
    if (call->status != KTH_ERR_NOT_FOUND && api_reject_if_call_failed(request)) return;
    if (call->status == KTH_OK &&
        api_reject_if_bad_result(request, queue_facts_decode(call->body, &before))) {
        return;
    }
    struct command_queue_attributes set = {.queue = request->names[0],
                                           .settings = before.queue.settings,
                                           .attributes = before.attributes};
    /* api_command() frees the result that the name points into. */
    uint8_t target[KTH_QUEUE_NAME_MAX];
    struct slice *name = &set.attributes.dead_letter_queue;
    if (name->size > 0) memcpy(target, name->data, name->size);
    name->data = target;
    queue_settings_read(request->body, &request->texts, &set, &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    request->handles_errors = false;
    queue_change_encode(api_command(request), &set);
    api_call(request, on_queue);
}

void queue_set(struct api_request *request)
{
    request->handles_errors = true;
    encode_facts(request->names[0], api_command(request));
    api_call(request, on_before);
}

/* ---- Pause and resume ---- */

void queue_pause(struct api_request *request)
{
    static const char *const keys[] = {"reason"};
    struct fields fields;
    fields_init(&fields, request->body, keys, 1, &request->texts);
    const struct command_queue_pause pause = {
        .queue = request->names[0], .reason = field_text(&fields, 0, KTH_PAUSE_REASON_MAX)};
    if (api_reject_if_invalid(request, &fields.fault)) return;
    command_encode_queue_pause(api_command(request), &pause);
    api_call(request, on_queue);
}

void queue_resume(struct api_request *request)
{
    const struct command_queue_set set = {.queue = request->names[0], .mask = KTH_QUEUE_PAUSED};
    command_encode_queue_set(api_command(request), &set);
    api_call(request, on_queue);
}
