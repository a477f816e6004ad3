/* sessions.c - Routes for the sessions of long-running workers. */
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/bulk/list.h"
#include "rpc/api/routes.h"

/* ---- List ---- */

static void put_wish(struct json_out *out, uint8_t wish)
{
    const char *text = session_wish_text(wish);
    json_put_key(out, "wish");
    if (text == NULL) {
        json_put_null(out);
    } else {
        json_put_text(out, slice_text(text));
    }
}

static bool put_row(struct list *list, struct reader *reader)
{
    struct session_row row;
    struct json_out *out = &list->out;
    if (!session_row_next(reader, &row)) return false;
    json_open_object(out);
    json_add_id(out, "id", &row.id);
    json_add_u64(out, "number", row.number);
    json_add_text(out, "name", row.name);
    json_add_text(out, "host", row.host);
    json_add_u64(out, "pid", row.pid);
    json_add_u64(out, "ttl_ms", row.ttl_ms);
    json_add_u64(out, "jobs", row.leases);
    json_add_u64(out, "opened_at_ms", row.opened_at_ms);
    put_wish(out, row.wish);
    json_close_object(out);
    return true;
}

static const struct list_kind sessions = {
    .name = "sessions", .query = QUERY_WORKERS, .put_row = put_row};

void sessions_list(struct api_request *request)
{
    list_show(request, &sessions);
}

/* ---- The queues that sessions claim from ---- */

static void on_claimers(struct api_request *request)
{
    const struct call *call = &request->upstream.call;
    struct reader reader;
    struct claimer_row row;
    reader_init(&reader, call->body);
    struct json_out *out = api_object(request);
    json_add_array(out, "queues");
    for (uint16_t left = read_u16(&reader); left > 0 && claimer_row_next(&reader, &row); left--) {
        json_open_object(out);
        json_add_id(out, "session", &row.session);
        json_add_text(out, "queue", row.queue);
        json_add_u64(out, "idle_ms", row.idle_ms);
        json_close_object(out);
    }
    json_close_array(out);
    json_add_bool(out, "complete", read_u8(&reader) != 0);
    api_put_cursor(out, read_slice16(&reader));
    json_close_object(out);
    api_respond_if_valid(request, 200, reader_done(&reader));
}

void sessions_list_queues(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    struct query_page page = {};
    api_page(request, &page.limit, &page.cursor, &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    command_encode_query_page(api_command(request), QUERY_CLAIMERS, &page);
    api_call(request, on_claimers);
}

/* ---- Single session ---- */

static void respond_number(struct api_request *request, const char *key, uint64_t number)
{
    struct json_out *out = api_object(request);
    json_add_u64(out, key, number);
    api_respond_object(request, 200);
}

/* The state of a request that opens a session and declares its tasks. */
struct opening {
    struct kth_id session;
    struct session_opened opened;
    struct buffer names;
};

static void free_opening(void *state)
{
    struct opening *opening = state;
    buffer_release(&opening->names);
    free(opening);
}

static struct json_out *begin_opened(struct api_request *request,
                                     const struct session_opened *opened)
{
    struct json_out *out = api_object(request);
    json_add_u64(out, "number", opened->number);
    put_wish(out, opened->wish);
    return out;
}

static void on_declared(struct api_request *request)
{
    const struct opening *opening = request->handler_state;
    bool is_deferred = session_tasks_may_succeed_later(request->upstream.call.status);
    if (!is_deferred && api_reject_if_call_failed(request)) return;
    struct json_out *out = begin_opened(request, &opening->opened);
    if (!is_deferred) json_add_u64(out, "tasks", task_names_count(buffer_slice(&opening->names)));
    api_respond_object(request, 200);
}

static void on_open(struct api_request *request)
{
    struct opening *opening = request->handler_state;
    struct session_opened opened;
    const struct call *call = &request->upstream.call;
    if (api_reject_if_bad_result(
            request, session_opened_decode(call->body, SESSION_OPEN_VERSION, &opened))) {
        return;
    }
    if (opening == NULL) {
        (void)begin_opened(request, &opened);
        api_respond_object(request, 200);
        return;
    }
    const struct command_session_tasks tasks = {opening->session, buffer_slice(&opening->names)};
    opening->opened = opened;
    request->handles_errors = true;
    command_encode_session_tasks(api_command(request), &tasks);
    api_call(request, on_declared);
}

static int compare_names(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* Encodes the tasks at @key in @names, which stays empty if they exceed a limit. */
static void read_tasks(struct fields *fields, size_t key, struct buffer *names)
{
    struct json_cursor cursor;
    struct slice item;
    size_t count = 0;
    if (!field_items(fields, key, "expected an array of task names", &cursor)) return;
    struct slice *tasks = malloc((KTH_SESSION_TASKS_MAX + 1) * sizeof *tasks);
    if (tasks == NULL) {
        field_error_set(&fields->fault, KTH_ERR_NOMEM, NULL, "not enough memory for the tasks");
        return;
    }
    while (count <= KTH_SESSION_TASKS_MAX && json_next_item(&cursor, &item)) {
        tasks[count++] = field_item_text(fields, key, item);
    }
    if (count > KTH_SESSION_TASKS_MAX) count = 0;
    qsort(tasks, count, sizeof *tasks, compare_names);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !slice_equal(tasks[i - 1], tasks[i])) task_names_put(names, tasks[i]);
    }
    if (names->failed) buffer_clear(names);
    free(tasks);
}

/* Returns the id in the Kathikon-Process header, or 0 if the header is missing or malformed. */
static uint64_t process_of(const struct api_request *request)
{
    const char *text = exchange_header(request->exchange, "Kathikon-Process");
    bool is_valid =
        text != NULL && strspn(text, "0123456789abcdefABCDEF") == 16 && text[16] == '\0';
    return is_valid ? strtoull(text, NULL, 16) : 0;
}

void session_open(struct api_request *request)
{
    enum { NAME, HOST, PID, TTL, TASKS, KEYS };
    static_assert(KEYS <= FIELDS_MAX, "struct fields must hold every key");
    static const char *const keys[KEYS] = {"name", "host", "pid", "ttl_ms", "tasks"};
    struct fields fields;
    fields_init(&fields, request->body, keys, KEYS, &request->texts);
    const struct command_session_open open = {
        .session = api_id(request, 0, &fields.fault),
        .name = field_text(&fields, NAME, KTH_SESSION_NAME_MAX),
        .host = field_text(&fields, HOST, KTH_SESSION_NAME_MAX),
        .pid = (uint32_t)field_number(&fields, PID, 0, UINT32_MAX, 0),
        .ttl_ms =
            (uint32_t)field_number(&fields, TTL, KTH_SESSION_TTL_MS_MIN, KTH_SESSION_TTL_MS_MAX, 0),
        .version = SESSION_OPEN_VERSION,
        .process = process_of(request),
    };
    if (field_is_given(&fields, TASKS)) {
        struct opening *opening = api_state_alloc(request, sizeof *opening, free_opening);
        if (opening == NULL) return;
        opening->session = open.session;
        buffer_init(&opening->names, KTH_SESSION_TASKS_BYTES_MAX);
        read_tasks(&fields, TASKS, &opening->names);
    }
    if (api_reject_if_invalid(request, &fields.fault)) return;
    command_encode_session_open(api_command(request), &open);
    api_call(request, on_open);
}

/* The leases are renewed, so a failed query must not fail the heartbeat. */
static void on_heartbeat_wish(struct api_request *request)
{
    const struct call *call = &request->upstream.call;
    uint8_t wish = SESSION_WISH_NONE;
    if (call->status == KTH_OK) (void)session_wish_result_decode(call->body, &wish);
    put_wish(&request->out, wish);
    api_respond_object(request, 200);
}

static void on_heartbeat(struct api_request *request)
{
    struct reader reader;
    struct held_lease held;
    struct json_out *out = api_out(request);
    reader_init(&reader, request->upstream.call.body);
    json_open_object(out);
    json_add_array(out, "jobs");
    for (uint32_t left = read_u32(&reader); left > 0 && held_lease_next(&reader, &held); left--) {
        json_open_object(out);
        json_add_id(out, "id", &held.id);
        json_add_digits(out, "token", held.token);
        json_add_bool(out, "cancel_requested", (held.flags & HELD_CANCEL_REQUESTED) != 0);
        json_close_object(out);
    }
    json_close_array(out);
    /* This node's own state costs no round trip. If it lags, a later heartbeat has the request. */
    struct field_error fault = {.status = KTH_OK};
    const struct query_wish query = {.session = api_id(request, 0, &fault)};
    request->stale = true;
    request->handles_errors = true;
    command_encode_query_wish(api_command(request), &query);
    api_call(request, on_heartbeat_wish);
}

void session_heartbeat(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    const struct command_heartbeat heartbeat = {.session = api_id(request, 0, &fault)};
    if (api_reject_if_invalid(request, &fault)) return;
    command_encode_heartbeat(api_command(request), &heartbeat);
    api_call(request, on_heartbeat);
}

static void on_end(struct api_request *request)
{
    struct reader reader;
    reader_init(&reader, request->upstream.call.body);
    respond_number(request, "released", read_u32(&reader));
}

void session_end(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    const struct command_session_end end = {.session = api_id(request, 0, &fault)};
    if (api_reject_if_invalid(request, &fault)) return;
    command_encode_session_end(api_command(request), &end);
    api_call(request, on_end);
}

/* ---- Control requests ---- */

static void on_wish(struct api_request *request)
{
    const struct call *call = &request->upstream.call;
    uint8_t wish = SESSION_WISH_NONE;
    if (api_reject_if_bad_result(request, session_wish_result_decode(call->body, &wish))) return;
    struct json_out *out = api_object(request);
    put_wish(out, wish);
    api_respond_object(request, 200);
}

static void send_control_request(struct api_request *request, uint8_t wish)
{
    struct field_error fault = {.status = KTH_OK};
    const struct command_session_wish command = {
        .session = api_id(request, 0, &fault),
        .wish = wish,
    };
    if (api_reject_if_invalid(request, &fault)) return;
    command_encode_session_wish(api_command(request), &command);
    api_call(request, on_wish);
}

void session_quiet(struct api_request *request)
{
    send_control_request(request, SESSION_WISH_QUIET);
}

void session_stop(struct api_request *request)
{
    send_control_request(request, SESSION_WISH_STOP);
}
