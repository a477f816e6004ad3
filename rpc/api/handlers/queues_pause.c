/* queues_pause.c - POST /v1/queues/pause and /resume, for the listed queues or for all queues.
 * Several commands run concurrently. If the request times out, the error reports how many queues
 * were changed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/routes.h"
#include "rpc/json/json_read.h"

#define CALL_SLOTS 32u

struct call_slot {
    struct node_call upstream;
    struct bulk_pause *bulk;
    size_t name_size;
    uint8_t name[KTH_QUEUE_NAME_MAX];
};

struct bulk_pause {
    struct api_request *request;
    bool paused;
    struct slice reason; /* Points into `reason_bytes`. */
    uint32_t done;
    uint32_t open;              /* Calls in flight. */
    const struct call *failure; /* The first failed call. Once it is set, no more calls are sent. */
    struct json_cursor left;    /* The remaining queue names in the body. */
    bool all; /* Act on all queues, one page at a time, instead of the names in `left`. */
    struct buffer page;
    struct reader rows;
    uint16_t row_count;
    uint8_t reason_bytes[KTH_PAUSE_REASON_MAX];
    struct call_slot slots[CALL_SLOTS];
};

static void bulk_pause_free(void *handler_state)
{
    struct bulk_pause *bulk = handler_state;
    for (size_t i = 0; i < CALL_SLOTS; i++) {
        node_conn_cancel(&bulk->slots[i].upstream);
        call_release(&bulk->slots[i].upstream.call);
    }
    buffer_release(&bulk->page);
    free(bulk);
}

/* ---- Responses ---- */

static void respond(const struct bulk_pause *bulk)
{
    struct json_out *out = api_object(bulk->request);
    json_add_u64(out, "done", bulk->done);
    api_respond_object(bulk->request, 200);
}

static void reject(const struct bulk_pause *bulk)
{
    char message[CALL_ERROR_SIZE + 128];
    const struct call *call = bulk->failure;
    bool is_late = bulk->done > 0 && problem_code(call->status) >= 500;
    (void)snprintf(message, sizeof message,
                   "%s; %u queues were %s. Retry the request, with a longer timeout_ms if there "
                   "are many queues",
                   call->message, bulk->done, bulk->paused ? "paused" : "resumed");
    api_reject(bulk->request, is_late ? KTH_ERR_UNKNOWN : call->status, NULL,
               is_late ? message : call->message);
}

/* ---- Sending commands ---- */

static bool next_name(struct bulk_pause *bulk, struct slice *name_out)
{
    static const char *const names[] = {"queues"};
    struct api_request *request = bulk->request;
    struct fields fields = {.texts = &request->texts, .keys = names};
    struct slice item;
    struct queue_row row;
    if (bulk->failure != NULL) return false;
    if (bulk->all) {
        if (bulk->row_count == 0 || !queue_row_next(&bulk->rows, &row)) return false;
        bulk->row_count--;
        *name_out = row.name;
        return true;
    }
    if (!json_next_item(&bulk->left, &item)) return false;
    buffer_clear(&request->texts);
    *name_out = field_item_text(&fields, 0, item); /* Validated by validate_names(). */
    return true;
}

static void end_page(struct bulk_pause *bulk);

static void on_slot_done(struct call *call);

static void slot_send(struct call_slot *slot)
{
    struct bulk_pause *bulk = slot->bulk;
    struct buffer *command = node_conn_reset(&slot->upstream);
    const struct slice queue = slice_of(slot->name, slot->name_size);
    const struct command_queue_pause pause = {.queue = queue, .reason = bulk->reason};
    const struct command_queue_set resume = {.queue = queue, .mask = KTH_QUEUE_PAUSED};
    if (bulk->paused) {
        command_encode_queue_pause(command, &pause);
    } else {
        command_encode_queue_set(command, &resume);
    }
    if (api_call_parallel(bulk->request, &slot->upstream, slot, on_slot_done)) {
        bulk->open++;
        return;
    }
    slot->upstream.call.status = KTH_ERR_NOMEM;
    bulk->failure = &slot->upstream.call;
}

static void slot_next(struct call_slot *slot)
{
    struct slice name;
    if (!next_name(slot->bulk, &name)) return;
    slot->name_size = name.size;
    memcpy(slot->name, name.data, name.size);
    slot_send(slot);
}

static void on_slot_done(struct call *call)
{
    struct call_slot *slot = call->owner;
    struct bulk_pause *bulk = slot->bulk;
    node_conn_finished(&slot->upstream);
    bulk->open--;
    if (call->status == KTH_OK) {
        bulk->done++;
        slot_next(slot);
    } else if (bulk->failure == NULL) {
        bulk->failure = call;
    }
    if (bulk->open == 0) end_page(bulk);
}

static void start_slots(struct bulk_pause *bulk)
{
    for (size_t i = 0; i < CALL_SLOTS; i++) {
        slot_next(&bulk->slots[i]);
    }
    if (bulk->open == 0) end_page(bulk);
}

/* ---- All queues ---- */

static void on_page(struct api_request *request)
{
    struct bulk_pause *bulk = request->handler_state;
    const struct call *call = &request->upstream.call;
    if (call->status != KTH_OK) {
        bulk->failure = call;
        reject(bulk);
        return;
    }
    buffer_clear(&bulk->page);
    buffer_put(&bulk->page, call->body.data, call->body.size);
    reader_init(&bulk->rows, buffer_slice(&bulk->page));
    bulk->row_count = read_u16(&bulk->rows);
    start_slots(bulk);
}

static void ask_page(struct api_request *request, struct slice cursor)
{
    const struct query_page query = {.limit = KTH_PAGE_MAX, .cursor = cursor};
    request->handles_errors = true;
    command_encode_query_page(api_command(request), QUERY_QUEUES, &query);
    api_call(request, on_page);
}

/* Fetches the next page of queues, or responds if there is none. No call may be in flight. */
static void end_page(struct bulk_pause *bulk)
{
    if (bulk->failure != NULL) {
        reject(bulk);
        return;
    }
    struct slice cursor = bulk->all ? read_slice16(&bulk->rows) : slice_of(NULL, 0);
    if (bulk->all && !reader_done(&bulk->rows)) {
        api_reject_bad_result(bulk->request);
    } else if (cursor.size > 0) {
        ask_page(bulk->request, cursor);
    } else {
        respond(bulk);
    }
}

/* ---- Parsing ---- */

/* Validates all names before any queue is changed. Returns false if the request was rejected. */
static bool validate_names(struct api_request *request, struct json_cursor left)
{
    static const char *const names[] = {"queues"};
    struct fields fields = {.texts = &request->texts, .keys = names};
    struct slice item;
    while (json_next_item(&left, &item)) {
        struct slice name = field_item_text(&fields, 0, item);
        if (!text_is_queue_name(name)) {
            field_error_set(&fields.fault, KTH_ERR_INVALID, "queues",
                            "queues: '%.*s' is not a valid queue name",
                            name.size > 128 ? 128 : (int)name.size, (const char *)name.data);
        }
        buffer_clear(&request->texts);
    }
    return !api_reject_if_invalid(request, &fields.fault);
}

static struct bulk_pause *bulk_pause_new(struct api_request *request, bool paused)
{
    struct bulk_pause *bulk = api_state_alloc(request, sizeof *bulk, bulk_pause_free);
    if (bulk == NULL) return NULL;
    bulk->request = request;
    bulk->paused = paused;
    buffer_init(&bulk->page, KTH_RESULT_BYTES_MAX);
    for (size_t i = 0; i < CALL_SLOTS; i++) {
        bulk->slots[i].bulk = bulk;
        call_init(&bulk->slots[i].upstream.call, KTH_COMMAND_BYTES_MAX);
    }
    return bulk;
}

static void pause_many(struct api_request *request, bool paused)
{
    enum { QUEUES, WHERE, REASON, NAMES };
    static_assert(NAMES <= FIELDS_MAX, "struct fields must hold every key");
    static const char *const names[NAMES] = {"queues", "where", "reason"};
    struct fields fields;
    struct fields nothing; /* There are no filter keys, so `where` must be {}. */
    struct bulk_pause *bulk = bulk_pause_new(request, paused);
    if (bulk == NULL) return;
    fields_init(&fields, request->body, names, paused ? NAMES : REASON, &request->texts);
    struct slice reason =
        paused ? field_text(&fields, REASON, KTH_PAUSE_REASON_MAX) : slice_of(NULL, 0);
    if (reason.size > 0) memcpy(bulk->reason_bytes, reason.data, reason.size);
    bulk->reason = slice_of(bulk->reason_bytes, reason.size);
    bulk->all = field_is_given(&fields, WHERE);
    fields_init(&nothing, bulk->all ? fields.values[WHERE] : slice_of(NULL, 0), NULL, 0,
                &request->texts);
    if (!bulk->all) field_need(&fields, QUEUES);
    if (bulk->all && field_is_given(&fields, QUEUES)) {
        field_error_set(&fields.fault, KTH_ERR_INVALID, "where",
                        "where: cannot be combined with queues");
    }
    if (!bulk->all) {
        (void)field_items(&fields, QUEUES, "expected an array of names", &bulk->left);
    }
    if (api_reject_if_invalid(request, &fields.fault) ||
        api_reject_if_invalid(request, &nothing.fault)) {
        return;
    }
    if (bulk->all) {
        ask_page(request, slice_of(NULL, 0));
    } else if (validate_names(request, bulk->left)) {
        start_slots(bulk);
    }
}

void queues_pause(struct api_request *request)
{
    pause_many(request, true);
}

void queues_resume(struct api_request *request)
{
    pause_many(request, false);
}
