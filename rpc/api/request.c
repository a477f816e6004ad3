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
#include "rpc/api/parse/idempotency_key.h"
#include "rpc/client/new_id.h"
#include "rpc/client/os.h"
#include "rpc/json/json_read.h"
#include "rpc/json/user_input.h"

#define JSON_TYPE     "application/json"
#define LIMIT_DEFAULT 100u

/* ---- Responses ---- */

struct json_out *api_out(struct api_request *request)
{
    buffer_release(&request->answer);
    json_out_init(&request->out, &request->answer);
    return &request->out;
}

struct json_out *api_object(struct api_request *request)
{
    json_open_object(api_out(request));
    return &request->out;
}

void api_answer_object(struct api_request *request, unsigned code)
{
    json_close_object(&request->out);
    api_answer(request, code);
}

void api_answer(struct api_request *request, unsigned code)
{
    buffer_put_u8(&request->answer, '\n'); /* For readability in a terminal. */
    exchange_answer(request->exchange, code, JSON_TYPE, &request->answer);
    if (request->asked.line == NULL) call_reset(&request->asked.call); /* Frees a large result. */
}

void api_answer_read(struct api_request *request, unsigned code, bool good)
{
    if (good) {
        api_answer(request, code);
    } else {
        api_broken(request);
    }
}

void api_answer_problem(struct api_request *request, unsigned code)
{
    buffer_put_u8(&request->answer, '\n');
    if (code > 500) exchange_add_header(request->exchange, "Retry-After", "1");
    exchange_answer(request->exchange, code, PROBLEM_TYPE, &request->answer);
}

void api_refuse_with(struct api_request *request, const struct problem *problem)
{
    if (sign_in_is_wanted(request, problem->status)) {
        sign_in_ask(request, problem->detail);
        return;
    }
    if (problem_code(problem->status) > 500 && events_put_off(request, problem->detail)) return;
    problem_write(problem, api_out(request)->to);
    api_answer_problem(request, problem_code(problem->status));
}

void api_refuse(struct api_request *request, enum kth_status status, const char *field,
                const char *words)
{
    const struct problem problem = {
        .status = status, .field = field, .detail = slice_text(words == NULL ? "" : words)};
    api_refuse_with(request, &problem);
}

bool api_field_error(struct api_request *request, const struct field_error *fault)
{
    if (fault->status == KTH_OK) return false;
    api_refuse(request, fault->status, fault->field, fault->text);
    return true;
}

bool api_refused(struct api_request *request)
{
    const struct call *call = &request->asked.call;
    if (call->status == KTH_OK) return false;
    api_refuse(request, call->status, NULL, call->words);
    return true;
}

bool api_unread(struct api_request *request, enum kth_status status)
{
    if (status == KTH_OK) return false;
    api_broken(request);
    return true;
}

void api_deleted(struct api_request *request)
{
    struct json_out *out = api_object(request);
    json_add_bool(out, "deleted", true);
    api_answer_object(request, 200);
}

void api_broken(struct api_request *request)
{
    api_refuse(request, KTH_ERR_CORRUPT, NULL, "the node's answer cannot be read");
}

/* ---- Calling the node ---- */

void *api_own(struct api_request *request, size_t size, void (*free_own)(void *own))
{
    KTH_ASSERT(request->own == NULL);
    request->own = calloc(1, size);
    if (request->own == NULL) {
        api_refuse(request, KTH_ERR_NOMEM, NULL, NULL);
    } else {
        request->free_own = free_own;
    }
    return request->own;
}

bool api_keep(struct api_request *request, const void *data, size_t size)
{
    void *copy = api_own(request, size, free);
    if (copy != NULL) memcpy(copy, data, size);
    return copy != NULL;
}

struct buffer *api_command(struct api_request *request)
{
    return node_conn_renew(&request->asked);
}

static void tell(struct api_request *request)
{
    const struct call *call = &request->asked.call;
    if (call->status == KTH_OK || request->sees_refusals) {
        request->then(request);
    } else {
        api_refuse(request, call->status, NULL, call->words);
    }
}

static void on_answer(struct call *call)
{
    struct api_request *request = call->owner;
    node_conn_answered(&request->asked);
    tell(request);
}

static void submit(struct api_request *request, bool held)
{
    struct call *call = &request->asked.call;
    call->owner = request;
    call->done = on_answer;
    call->stale =
        request->stale && command_is_query(command_type_peek(buffer_slice(&call->command)));
    if (node_conn_submit(&request->api_client->node_conn, &request->asked, held)) return;
    call->status = KTH_ERR_OVERLOADED;
    (void)snprintf(call->words, sizeof call->words, "too many requests wait at this node");
    tell(request);
}

void api_ask(struct api_request *request, void (*then)(struct api_request *request))
{
    request->then = then;
    request->asked.call.prepare = NULL;
    request->asked.call.deadline_ms = request->deadline_ms;
    submit(request, false);
}

bool api_ask_beside(struct api_request *request, struct node_call *asked, void *owner,
                    void (*done)(struct call *call))
{
    asked->call.owner = owner;
    asked->call.done = done;
    asked->call.from = request->client;
    asked->call.deadline_ms = request->deadline_ms;
    return node_conn_submit(&request->api_client->node_conn, asked, false);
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
    if (request->asked.line == NULL) return;
    node_conn_withdraw(&request->asked);
    call_reset(&request->asked.call);
    submit(request, false);
}

uint64_t api_run_until(const struct api_request *request, uint64_t run_ms)
{
    uint64_t now_ms = os_now_ms();
    uint64_t half_ms = request->deadline_ms > now_ms ? (request->deadline_ms - now_ms) / 2 : 0;
    return now_ms + (half_ms < run_ms ? half_ms : run_ms);
}

bool api_wait(struct api_request *request)
{
    if (exchange_wait(request->exchange)) return true;
    api_refuse(request, KTH_ERR_OVERLOADED, NULL, "too many requests wait at this node");
    return false;
}

void api_ask_held(struct api_request *request, uint32_t wait_ms,
                  void (*encode)(struct api_request *request, uint32_t wait_ms, struct buffer *to),
                  void (*then)(struct api_request *request))
{
    struct call *call = &request->asked.call;
    if (wait_ms > 0 && !api_wait(request)) return;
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
    (void)exchange_argument(request->exchange, name, &value);
    return value;
}

uint64_t api_number(const struct api_request *request, const char *name, uint64_t most,
                    uint64_t otherwise, struct field_error *fault)
{
    struct slice value = api_text(request, name);
    uint64_t number = 0;
    if (value.size == 0) return otherwise;
    if (json_u64(value, &number) && number <= most) return number;
    field_error_set(fault, KTH_ERR_INVALID, name, "%s: a whole number up to %" PRIu64 " is wanted",
                    name, most);
    return otherwise;
}

bool api_flag(const struct api_request *request, const char *name, struct field_error *fault)
{
    struct slice value = api_text(request, name);
    bool yes = slice_equal(value, slice_text("true"));
    if (value.size > 0 && !yes && !slice_equal(value, slice_text("false"))) {
        field_error_set(fault, KTH_ERR_INVALID, name, "%s: true or false is wanted", name);
    }
    return yes;
}

struct kth_id api_id(const struct api_request *request, unsigned name, struct field_error *fault)
{
    struct kth_id id = {{0}};
    if (id_read(request->names[name], &id)) return id;
    field_error_set(fault, KTH_ERR_INVALID, "id",
                    "the path has no id of 32 hex digits, and no UUID, where one is wanted");
    return id;
}

uint8_t api_state(const struct api_request *request, struct field_error *fault)
{
    char text[16] = "";
    struct slice value = api_text(request, "state");
    if (value.size == 0) return 0;
    if (value.size < sizeof text) memcpy(text, value.data, value.size);
    int state = kth_job_state_parse(text);
    if (state == 0) {
        field_error_set(
            fault, KTH_ERR_INVALID, "state",
            "state: scheduled, available, executing, retryable, completed, cancelled or "
            "discarded is wanted");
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
    field_error_set(fault, KTH_ERR_INVALID, "payloads", "payloads: text is wanted, or nothing");
}

void api_page(struct api_request *request, uint32_t *limit_out, struct slice *cursor_out,
              struct field_error *fault)
{
    struct slice cursor = api_text(request, "cursor");
    uint64_t limit = api_number(request, "limit", KTH_PAGE_MAX, LIMIT_DEFAULT, fault);
    if (limit == 0) field_error_set(fault, KTH_ERR_INVALID, "limit", "limit: at least 1 is wanted");
    *limit_out = (uint32_t)limit;
    *cursor_out = slice_of(NULL, 0);
    if (!cursor_read(cursor, request->cursor, cursor_out)) {
        field_error_set(fault, KTH_ERR_INVALID, "cursor",
                        "cursor is not one that a list has given");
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

struct kth_id api_new_id(const struct api_request *request, uint64_t row, struct field_error *fault)
{
    struct kth_id id;
    const char *header = exchange_header(request->exchange, "Idempotency-Key");
    /* Surrounding whitespace is not part of a header's value (RFC 9110, section 5.5). */
    struct slice key = user_input_bare(slice_text(header == NULL ? "" : header));
    if (key.size > 0 && key.size <= KEY_BYTES_MAX) return key_id(key, row);
    if (key.size > 0) {
        field_error_set(fault, KTH_ERR_INVALID, "Idempotency-Key",
                        "Idempotency-Key: at most %u bytes are taken", KEY_BYTES_MAX);
    }
    new_id(&id);
    return id;
}
