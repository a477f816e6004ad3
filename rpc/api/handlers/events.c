/* events.c - GET /v1/events, which returns job events as pages or, if the client accepts
 * text/event-stream, as Server-Sent Events. An event's id is the cursor after that event, so a
 * stream can resume on any node. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/routes.h"
#include "rpc/api/wait_slot.h"
#include "rpc/client/os.h"
#include "rpc/json/json_read.h"

#define STREAM    "text/event-stream"
#define ALIVE_MS  15000u /* Keep-alive interval of an idle stream. */
#define ANSWER_MS 5000u  /* Time for the cluster to respond, in addition to the long poll's wait. */
#define BEGIN_MS  200u   /* Start the stream after this long, even without a first result. */
#define RETRY_MS  5000u  /* Reconnect delay for a client that could not be served. */
#define PAGE      100u

struct event_stream {
    struct query_events query;
    struct buffer queue; /* The queue name to filter by. */
    struct buffer body;  /* Stream data not yet passed to the client. */
    bool started;
    bool refused; /* An error event was written, so the stream ends after `body` is sent. */
    bool failed;
};

static void event_stream_free(void *handler_state)
{
    struct event_stream *stream = handler_state;
    buffer_release(&stream->queue);
    buffer_release(&stream->body);
    free(stream);
}

static void put_event(struct json_out *out, const struct event_row *row)
{
    json_open_object(out);
    json_add_digits(out, "seq", row->seq);
    json_add_u64(out, "at_ms", row->at_ms);
    json_add_id(out, "job", &row->job);
    json_add_text(out, "queue", row->queue);
    json_add_text(out, "event", slice_text(kth_job_event_text(row->event)));
    if (row->from != 0) json_add_text(out, "from", slice_text(kth_job_state_text(row->from)));
    json_add_text(out, "to", slice_text(kth_job_state_text(row->to)));
    json_close_object(out);
}

/* ---- A page ---- */

/* Returns true if even an empty page is useful to the client. A query scans a limited number of
 * events, so a client that is far behind needs the new cursor to reach its events. */
static bool has_advanced(const struct api_request *request, const struct events_result *result)
{
    const struct event_stream *stream = request->handler_state;
    uint64_t from = stream->query.cursor;
    return result->behind || (result->cursor > from && result->cursor - from >= KTH_PAGE_MAX);
}

static void on_page(struct api_request *request)
{
    struct reader reader;
    struct events_result result = {.cursor = 0};
    struct event_row row;
    reader_init(&reader, request->upstream.call.body);
    bool good = events_result_next(&reader, &result);
    uint16_t count = read_u16(&reader);
    if (good && count == 0 && !has_advanced(request, &result) &&
        wait_slot_reject_if_denied(request)) {
        return;
    }
    struct json_out *out = api_object(request);
    json_add_array(out, "events");
    for (uint16_t left = count; left > 0 && event_row_next(&reader, &row); left--) {
        put_event(out, &row);
    }
    if (!good || !reader_done(&reader)) {
        api_reject_bad_result(request);
        return;
    }
    json_close_array(out);
    json_add_digits(out, "cursor", result.cursor);
    if (result.behind) {
        json_add_bool(out, "behind", true);
    }
    api_respond_object(request, 200);
}

/* ---- A stream ---- */

static void put_line(struct buffer *to, const char *name, const char *value)
{
    buffer_put(to, name, strlen(name));
    buffer_put(to, value, strlen(value));
    buffer_put_u8(to, '\n');
}

static void put_stream_id(struct buffer *to, uint64_t cursor)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%llu", (unsigned long long)cursor);
    put_line(to, "id: ", text);
}

/* Writes one event. Spaces in the event name become underscores, so clients can listen for the
 * name. */
static void put_streamed(struct buffer *to, const struct event_row *row)
{
    struct json_out out;
    char text[32];
    put_stream_id(to, row->seq);
    (void)snprintf(text, sizeof text, "%s", kth_job_event_text(row->event));
    for (char *at = text; *at != '\0'; at++) {
        if (*at == ' ') *at = '_';
    }
    put_line(to, "event: ", text);
    buffer_put(to, "data: ", 6);
    json_out_init(&out, to);
    put_event(&out, row);
    buffer_put(to, "\n\n", 2);
}

static void follow(struct api_request *request);

static enum exchange_more on_more(struct exchange *exchange, struct buffer *to)
{
    struct api_request *request = exchange_data(exchange);
    struct event_stream *stream = request->handler_state;
    if (stream->failed || stream->body.failed) return EXCHANGE_CUT;
    if (stream->body.size > 0) {
        exchange_move_buffer(to, &stream->body);
        return EXCHANGE_MORE;
    }
    if (stream->refused || request->api->stopping) return EXCHANGE_END;
    if (request->upstream.channel == NULL) follow(request);
    return EXCHANGE_WAIT;
}

/* Converts the events in @body to Server-Sent Events, and then writes the cursor as an id without
 * data. Such an id does not fire an event, but the client remembers it (HTML standard, section
 * 9.2.6). The client's cursor thus advances even if no event matched its filter. */
static void take_events(struct event_stream *stream, struct slice body)
{
    struct reader reader;
    struct events_result result = {.cursor = 0};
    struct event_row row;
    struct buffer *to = &stream->body;
    reader_init(&reader, body);
    bool good = events_result_next(&reader, &result);
    if (result.behind) {
        put_line(to, "event: ", "behind");
        put_line(to, "data: ", "{}");
    }
    for (uint16_t left = read_u16(&reader); left > 0 && event_row_next(&reader, &row); left--) {
        put_streamed(to, &row);
    }
    stream->failed = !good || !reader_done(&reader);
    stream->query.cursor = result.cursor;
    put_stream_id(to, result.cursor);
    put_line(to, "", "");
}

/* Ends the stream with a permanent error, such as a revoked access token. */
static void put_error_event(struct event_stream *stream, const struct call *call)
{
    const struct problem problem = {.status = call->status, .detail = slice_text(call->message)};
    stream->refused = true;
    put_line(&stream->body, "event: ", "refused");
    buffer_put(&stream->body, "data: ", 6);
    problem_write(&problem, &stream->body);
    buffer_put(&stream->body, "\n\n", 2);
}

static void begin_stream(struct api_request *request)
{
    struct event_stream *stream = request->handler_state;
    stream->started = true;
    /* Disables nginx buffering. */
    exchange_add_header(request->exchange, "X-Accel-Buffering", "no");
    exchange_respond_stream(request->exchange, 200, STREAM, on_more);
}

/* Starts the stream when the first result is late, for example because there is no leader. */
static void on_late(struct exchange *exchange)
{
    struct api_request *request = exchange_data(exchange);
    struct event_stream *stream = request->handler_state;
    put_line(&stream->body, ":\n", "");
    begin_stream(request);
}

static void on_events(struct api_request *request)
{
    struct event_stream *stream = request->handler_state;
    const struct call *call = &request->upstream.call;
    if (call->status == KTH_OK) {
        take_events(stream, call->body);
    } else if (!stream->started) {
        api_reject(request, call->status, NULL, call->message);
        return;
    } else if (call->status == KTH_ERR_OVERLOADED) {
        stream->failed = true; /* The query could not be sent. */
    } else if (problem_code(call->status) < 500) {
        put_error_event(stream, call);
    } else {
        put_line(&stream->body, ":\n", ""); /* Retry from the same cursor. */
    }
    if (stream->started) {
        exchange_resume(request->exchange);
    } else {
        begin_stream(request);
    }
}

static void encode(struct api_request *request, uint32_t wait_ms, struct buffer *to)
{
    struct event_stream *stream = request->handler_state;
    stream->query.wait_ms = wait_ms;
    command_encode_query_events(to, &stream->query);
}

/* Requests the next events. The first query does not wait, so the stream starts immediately. */
static void follow(struct api_request *request)
{
    const struct event_stream *stream = request->handler_state;
    request->handles_errors = true;
    if (stream->started) request->deadline_ms = os_now_ms() + ANSWER_MS;
    api_call_long_poll(request, stream->started ? ALIVE_MS : 0, encode, on_events);
}

/* ---- Common to pages and streams ---- */

static bool read_cursor(struct slice text, uint64_t *cursor_out)
{
    if (slice_equal(text, slice_text("now"))) {
        *cursor_out = EVENTS_FROM_NOW;
        return true;
    }
    return text.size == 0 || json_u64(text, cursor_out);
}

static bool read_query(struct api_request *request, struct event_stream *stream,
                       uint32_t *wait_ms_out)
{
    struct query_events *query = &stream->query;
    struct field_error fault = {.status = KTH_OK};
    const char *last = exchange_header(request->exchange, "Last-Event-ID");
    struct slice cursor = last != NULL ? slice_text(last) : api_text(request, "cursor");
    struct slice queue = api_text(request, "queue");
    struct slice job = api_text(request, "job");
    query->limit = (uint32_t)api_number(request, "limit", KTH_PAGE_MAX, PAGE, &fault);
    if (query->limit == 0) {
        field_error_set(&fault, KTH_ERR_INVALID, "limit", "limit: must be at least 1");
    }
    *wait_ms_out = (uint32_t)api_number(request, "wait_ms", KTH_WAIT_MS_MAX, 0, &fault);
    query->state = api_job_state(request, &fault);
    if (!read_cursor(cursor, &query->cursor)) {
        field_error_set(&fault, KTH_ERR_INVALID, "cursor",
                        "cursor: expected now, or the cursor of the previous page");
    }
    if (job.size > 0 && !id_read(job, &query->job)) {
        field_error_set(&fault, KTH_ERR_INVALID, "job", "job: expected an id of 32 hex digits");
    }
    buffer_init(&stream->queue, KTH_QUEUE_NAME_MAX);
    buffer_put(&stream->queue, queue.data, queue.size);
    if (stream->queue.failed) {
        field_error_set(&fault, KTH_ERR_INVALID, "queue", "queue: must be at most %u bytes",
                        KTH_QUEUE_NAME_MAX);
    }
    query->queue = buffer_slice(&stream->queue);
    return !api_reject_if_invalid(request, &fault);
}

static bool wants_stream(const struct api_request *request)
{
    const char *accept = exchange_header(request->exchange, "Accept");
    return request->route->handler == events_list && accept != NULL &&
           strstr(accept, STREAM) != NULL;
}

bool events_retry_later(struct api_request *request, struct slice message)
{
    struct buffer body;
    char retry[24];
    if (!wants_stream(request)) return false;
    (void)snprintf(retry, sizeof retry, "%u", RETRY_MS);
    buffer_init(&body, REQUEST_RESPONSE_MAX);
    buffer_put(&body, ": ", 2);
    for (size_t i = 0; i < message.size; i++) {
        buffer_put_u8(&body, message.data[i] < ' ' ? ' ' : message.data[i]);
    }
    put_line(&body, "", "");
    put_line(&body, "retry: ", retry);
    put_line(&body, "", "");
    exchange_respond(request->exchange, 200, STREAM, &body);
    return true;
}

void events_list(struct api_request *request)
{
    uint32_t wait_ms = 0;
    struct event_stream *stream = api_state_alloc(request, sizeof *stream, event_stream_free);
    if (stream == NULL) return;
    buffer_init(&stream->body, REQUEST_RESPONSE_MAX);
    if (!read_query(request, stream, &wait_ms)) return;
    if (wants_stream(request)) {
        (void)wait_slot_reserve(request);
        if (wait_slot_reject_if_denied(request)) return;
        exchange_set_deadline(request->exchange, BEGIN_MS, on_late);
        follow(request);
    } else {
        api_call_long_poll(request, wait_ms, encode, on_page);
    }
}
