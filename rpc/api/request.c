#include "rpc/api/request.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/auth.h"
#include "rpc/api/protocol.h"
#include "rpc/api/wait_slot.h"
#include "rpc/client/new_id.h"
#include "rpc/client/os.h"
#include "rpc/client/values/idempotency_key.h"
#include "rpc/json/json_read.h"
#include "rpc/json/user_input.h"

#define JSON_TYPE     "application/json"
#define LIMIT_DEFAULT 100u

/* ---- Responses ---- */

struct json_out *api_out(struct api_request *request)
{
    buffer_release(&request->response);
    json_out_init(&request->out, &request->response);
    return &request->out;
}

struct json_out *api_object(struct api_request *request)
{
    json_open_object(api_out(request));
    return &request->out;
}

void api_respond_object(struct api_request *request, unsigned code)
{
    json_close_object(&request->out);
    api_respond(request, code);
}

void api_respond(struct api_request *request, unsigned code)
{
    buffer_put_u8(&request->response, '\n'); /* For readability in a terminal. */
    exchange_respond(request->exchange, code, JSON_TYPE, &request->response);
    if (request->upstream.channel == NULL) {
        call_reset(&request->upstream.call); /* Frees a large result. */
    }
}

void api_respond_if_valid(struct api_request *request, unsigned code, bool good)
{
    if (good) {
        api_respond(request, code);
    } else {
        api_reject_bad_result(request);
    }
}

void api_respond_problem(struct api_request *request, unsigned code)
{
    buffer_put_u8(&request->response, '\n');
    if (code > 500) exchange_add_header(request->exchange, "Retry-After", "1");
    exchange_respond(request->exchange, code, PROBLEM_TYPE, &request->response);
}

void api_reject_with(struct api_request *request, const struct problem *problem)
{
    if (request->protocol != NULL) {
        request->protocol->reject(request, problem);
        return;
    }
    if (auth_is_required(request, problem->status)) {
        auth_challenge(request, problem->detail);
        return;
    }
    if (problem_code(problem->status) > 500 && events_retry_later(request, problem->detail)) return;
    problem_write(problem, api_out(request)->to);
    api_respond_problem(request, problem_code(problem->status));
}

void api_reject(struct api_request *request, enum kth_status status, const char *field,
                const char *message)
{
    const struct problem problem = {
        .status = status, .field = field, .detail = slice_text(message == NULL ? "" : message)};
    api_reject_with(request, &problem);
}

bool api_reject_if_invalid(struct api_request *request, const struct field_error *fault)
{
    if (fault->status == KTH_OK) return false;
    api_reject(request, fault->status, fault->field, fault->text);
    return true;
}

bool api_reject_if_call_failed(struct api_request *request)
{
    const struct call *call = &request->upstream.call;
    if (call->status == KTH_OK) return false;
    api_reject(request, call->status, NULL, call->message);
    return true;
}

bool api_reject_if_memory_full(struct api_request *request)
{
    if (exchange_response_capacity(request->exchange) > 0) return false;
    api_reject(request, KTH_ERR_OVERLOADED, NULL, API_MEMORY_FULL);
    return true;
}

bool api_reject_if_bad_result(struct api_request *request, enum kth_status status)
{
    if (status == KTH_OK) return false;
    api_reject_bad_result(request);
    return true;
}

void api_respond_deleted(struct api_request *request)
{
    struct json_out *out = api_object(request);
    json_add_bool(out, "deleted", true);
    api_respond_object(request, 200);
}

void api_reject_bad_result(struct api_request *request)
{
    api_reject(request, KTH_ERR_CORRUPT, NULL,
               "the HTTP API cannot decode the node's internal response, so the request may or may "
               "not have taken effect");
}

/* ---- Calling the node ---- */

void *api_state_alloc(struct api_request *request, size_t size,
                      void (*free_state)(void *handler_state))
{
    KTH_ASSERT(request->handler_state == NULL);
    request->handler_state = calloc(1, size);
    if (request->handler_state == NULL) {
        api_reject(request, KTH_ERR_NOMEM, NULL, NULL);
    } else {
        request->free_state = free_state;
    }
    return request->handler_state;
}

bool api_state_copy(struct api_request *request, const void *data, size_t size)
{
    void *copy = api_state_alloc(request, size, free);
    if (copy != NULL) memcpy(copy, data, size);
    return copy != NULL;
}

struct buffer *api_command(struct api_request *request)
{
    return node_conn_reset(&request->upstream);
}

static void finish_call(struct api_request *request)
{
    const struct call *call = &request->upstream.call;
    if (call->status == KTH_OK || request->handles_errors) {
        request->then(request);
    } else {
        api_reject(request, call->status, NULL, call->message);
    }
}

static void on_result(struct call *call)
{
    struct api_request *request = call->owner;
    node_conn_finished(&request->upstream);
    finish_call(request);
}

static void submit(struct api_request *request, bool held)
{
    struct call *call = &request->upstream.call;
    call->owner = request;
    call->done = on_result;
    call->stale =
        request->stale && command_is_query(command_type_peek(buffer_slice(&call->command)));
    if (node_conn_submit(&request->api_client->node_conn, &request->upstream, held)) return;
    call->status = KTH_ERR_OVERLOADED;
    (void)snprintf(call->message, sizeof call->message, API_TOO_MANY_WAITING);
    finish_call(request);
}

void api_call(struct api_request *request, void (*then)(struct api_request *request))
{
    request->then = then;
    request->upstream.call.prepare = NULL;
    request->upstream.call.deadline_ms = request->deadline_ms;
    submit(request, false);
}

void api_note_progress(struct api_request *request, const struct call *call)
{
    if (call->status != KTH_OK && problem_code(call->status) >= 500) return;
    request->deadline_ms = os_now_ms() + request->sequence.timeout_ms;
}

void api_keep_order(struct api_request *request, struct call *call)
{
    /* The calls before the first large one are never held, so they cannot be overtaken. */
    if (call->command.size >= FRAME_LARGE_BYTES) request->has_large_call = true;
    call->keeps_order = request->has_large_call;
}

bool api_call_parallel(struct api_request *request, struct node_call *upstream, void *owner,
                       void (*done)(struct call *call))
{
    upstream->call.owner = owner;
    upstream->call.done = done;
    upstream->call.from = request->client;
    upstream->call.deadline_ms = request->deadline_ms;
    api_keep_order(request, &upstream->call);
    return node_conn_submit(&request->api_client->node_conn, upstream, false);
}

static bool prepare(struct call *call, uint64_t now_ms)
{
    struct api_request *request = call->context;
    buffer_clear(&call->command);
    request->encode(request, call_wait_left_ms(request->wait_until_ms, now_ms), &call->command);
    return !call->command.failed;
}

/* Ends a long poll early because the port is closing. */
static void stop_waiting(struct api_request *request)
{
    request->wait_until_ms = 0;
    if (request->upstream.channel == NULL) return;
    node_conn_cancel(&request->upstream);
    call_reset(&request->upstream.call);
    submit(request, false);
}

uint64_t api_run_until(const struct api_request *request, uint64_t run_ms)
{
    uint64_t now_ms = os_now_ms();
    uint64_t half_ms = request->deadline_ms > now_ms ? (request->deadline_ms - now_ms) / 2 : 0;
    return now_ms + (half_ms < run_ms ? half_ms : run_ms);
}

void api_call_long_poll(struct api_request *request, uint32_t wait_ms,
                        void (*encode)(struct api_request *request, uint32_t wait_ms,
                                       struct buffer *to),
                        void (*then)(struct api_request *request))
{
    struct call *call = &request->upstream.call;
    if (wait_ms > 0 && !wait_slot_reserve(request)) wait_ms = 0;
    (void)api_command(request);
    request->then = then;
    request->encode = encode;
    request->wait_until_ms = request->api->stopping ? 0 : os_now_ms() + wait_ms;
    request->on_stop = stop_waiting;
    call->prepare = prepare;
    call->context = request;
    call->deadline_ms = request->deadline_ms + wait_ms;
    (void)prepare(call, os_now_ms());
    submit(request, wait_ms > 0);
}

/* ---- Request parameters ---- */

struct slice api_text(const struct api_request *request, const char *name)
{
    struct slice value = {NULL, 0};
    (void)exchange_query_param(request->exchange, name, &value);
    return value;
}

uint64_t api_number(const struct api_request *request, const char *name, uint64_t most,
                    uint64_t otherwise, struct field_error *fault)
{
    struct slice value = api_text(request, name);
    uint64_t number = 0;
    if (value.size == 0) return otherwise;
    if (json_u64(value, &number) && number <= most) return number;
    field_error_set(fault, KTH_ERR_INVALID, name, "%s: expected an integer from 0 to %" PRIu64,
                    name, most);
    return otherwise;
}

bool api_flag(const struct api_request *request, const char *name, struct field_error *fault)
{
    struct slice value = api_text(request, name);
    bool yes = slice_equal(value, slice_text("true"));
    if (value.size > 0 && !yes && !slice_equal(value, slice_text("false"))) {
        field_error_set(fault, KTH_ERR_INVALID, name, "%s: expected true or false", name);
    }
    return yes;
}

struct kth_id api_id(const struct api_request *request, unsigned name, struct field_error *fault)
{
    struct kth_id id = {{0}};
    if (id_read(request->names[name], &id)) return id;
    field_error_set(fault, KTH_ERR_INVALID, "id",
                    "invalid id in the path: expected 32 hex digits or a UUID");
    return id;
}

uint8_t api_job_state(const struct api_request *request, struct field_error *fault)
{
    char text[16] = "";
    struct slice value = api_text(request, "state");
    if (value.size == 0) return 0;
    if (value.size < sizeof text) memcpy(text, value.data, value.size);
    int state = kth_job_state_parse(text);
    if (state == 0) {
        field_error_set(
            fault, KTH_ERR_INVALID, "state",
            "state: expected scheduled, available, executing, retryable, completed, cancelled or "
            "discarded");
    }
    return (uint8_t)state;
}

bool api_wants_text(const struct api_request *request)
{
    return slice_equal(api_text(request, "payloads"), slice_text("text"));
}

void api_payloads(const struct api_request *request, struct field_error *fault)
{
    if (api_text(request, "payloads").size == 0 || api_wants_text(request)) return;
    field_error_set(fault, KTH_ERR_INVALID, "payloads",
                    "payloads: expected \"text\"; omit this parameter to get the default format");
}

void api_page(struct api_request *request, uint32_t *limit_out, struct slice *cursor_out,
              struct field_error *fault)
{
    struct slice cursor = api_text(request, "cursor");
    uint64_t limit = api_number(request, "limit", KTH_PAGE_MAX, LIMIT_DEFAULT, fault);
    if (limit == 0) field_error_set(fault, KTH_ERR_INVALID, "limit", "limit: must be at least 1");
    *limit_out = (uint32_t)limit;
    *cursor_out = slice_of(NULL, 0);
    if (!cursor_read(cursor, request->cursor, cursor_out)) {
        field_error_set(fault, KTH_ERR_INVALID, "cursor",
                        "cursor: expected the cursor of the previous page; copy it unchanged from "
                        "that response, or omit it to get the first page");
    }
}

void api_put_cursor(struct json_out *out, struct slice cursor)
{
    char text[2 * CURSOR_BYTES_MAX];
    json_put_key(out, "cursor");
    if (cursor.size == 0 || cursor.size > CURSOR_BYTES_MAX) {
        json_put_null(out);
        return;
    }
    cursor_show(cursor, text);
    json_put_text(out, slice_of(text, 2 * cursor.size));
}

static struct slice idempotency_key(const struct api_request *request)
{
    const char *header = exchange_header(request->exchange, "Idempotency-Key");
    /* Surrounding whitespace is not part of a header's value (RFC 9110, section 5.5). */
    return user_input_bare(slice_text(header == NULL ? "" : header));
}

struct batch_member_lease api_lease(const struct api_request *request)
{
    struct batch_member_lease lease = {.token = 0};
    char id[37];
    char token[21];
    const char *header = exchange_header(request->exchange, "Kathikon-Lease");
    bool is_valid = header != NULL && sscanf(header, " %36[^:]:%20[0-9]", id, token) == 2 &&
                    kth_id_parse(id, &lease.member) && json_u64(slice_text(token), &lease.token);
    return is_valid ? lease : (struct batch_member_lease){.token = 0};
}

bool api_generates_ids(const struct api_request *request)
{
    return idempotency_key(request).size == 0;
}

struct kth_id api_new_id(const struct api_request *request, uint64_t row, struct field_error *fault)
{
    struct kth_id id;
    struct slice key = idempotency_key(request);
    if (key.size > 0 && key.size <= IDEMPOTENCY_KEY_BYTES_MAX) return idempotency_key_id(key, row);
    if (key.size > 0) {
        field_error_set(fault, KTH_ERR_INVALID, "Idempotency-Key",
                        "Idempotency-Key: must be at most %u bytes", IDEMPOTENCY_KEY_BYTES_MAX);
    }
    new_id(&id);
    return id;
}
