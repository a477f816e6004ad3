#include "rpc/server/connection.h"

#include <stdio.h>
#include <stdlib.h>

#include "rpc/net/address.h"
#include "rpc/server/handlers.h"
#include "rpc/server/handshake.h"
#include "rpc/server/server_internal.h"

#define END_MS         5000u /* Time for the client to read the last bytes and close. */
#define END_DRAIN_MS   1000u
#define KEEPALIVE_S    30u
#define IN_KEPT_BYTES  (16u * 1024) /* A larger input buffer is freed when it empties. */
#define OVERRUN_FACTOR 4u /* Unsent responses may reach this multiple of write_queue_max. */
#define SPARE_DIVISOR  8u /* Slow handshakes time out once only 1/8 of connections_max is free. */
#define SLACK_BYTES    (64u * 1024) /* A queued buffer with more unused space is shrunk. */

static struct connection *connection_of(struct stream *stream)
{
    return RING_OWNER(stream, struct connection, stream);
}

size_t connection_unsent(const struct connection *connection)
{
    return connection->out.size + stream_queued_bytes(&connection->stream);
}

/* Returns true if the connection has reached its limit of outstanding requests. Pings and
 * cancellations are still handled at the limit. */
static bool is_full(const struct connection *connection)
{
    return connection->by_id.count >= connection->server->options.requests_max;
}

static bool must_pause(const struct connection *connection)
{
    return connection_unsent(connection) > connection->server->options.write_queue_max / 2;
}

static bool takes_frames(const struct connection *connection)
{
    return !connection->paused &&
           (connection->state == CONNECTION_HELLO || connection->state == CONNECTION_OPEN);
}

static void account(struct connection *connection)
{
    size_t memory = connection->in.capacity + connection->out.capacity +
                    stream_queued_bytes(&connection->stream);
    connection->server->memory += memory;
    connection->server->memory -= connection->memory;
    connection->memory = memory;
}

const char *connection_client(const struct connection *connection, char *text)
{
    struct sockaddr_storage peer;
    stream_peer(&connection->stream, &peer);
    return address_show((const struct sockaddr *)&peer, text);
}

static void log_client(struct connection *connection, int level, const char *event, const char *why)
{
    char text[ADDRESS_SHOW_MAX];
    server_log_event(connection->server, level, "%s client=%s why=\"%s\"", event,
                     connection_client(connection, text), why);
}

/* ---- Closing ---- */

static void drop_requests(struct connection *connection)
{
    while (!ring_is_empty(&connection->requests)) {
        request_drop(RING_OWNER(connection->requests.next, struct request, link));
    }
}

/* Closes the connection gracefully, after sending the queued output. */
static void end(struct connection *connection)
{
    struct server *server = connection->server;
    if (connection->state >= CONNECTION_ENDING) return;
    connection->state = CONNECTION_ENDING;
    drop_requests(connection);
    ring_remove(&connection->resumed);
    connection_flush(connection);
    if (connection->state == CONNECTION_CLOSING) return;
    stream_end(&connection->stream);
    deadline_arm(&server->deadlines, &connection->clock,
                 server->state == SERVER_OPEN ? END_MS : END_DRAIN_MS);
}

void connection_close(struct connection *connection)
{
    if (connection->state == CONNECTION_CLOSING) return;
    connection->state = CONNECTION_CLOSING;
    drop_requests(connection);
    ring_remove(&connection->resumed);
    ring_remove(&connection->dirty);
    stream_close(&connection->stream);
}

static void on_closed(struct stream *stream, const struct error *why)
{
    struct connection *connection = connection_of(stream);
    struct server *server = connection->server;
    if (connection->state < CONNECTION_ENDING && why->status != KTH_ERR_CLOSED) {
        server_log_event(server, 3, "event=client_lost why=\"%s\"", why->text);
    }
    connection->state = CONNECTION_CLOSING;
    drop_requests(connection);
    ring_remove(&connection->resumed);
    ring_remove(&connection->dirty);
    ring_remove(&connection->link);
    deadline_cancel(&connection->clock);
    deadline_cancel(&connection->stall);
    handshake_end(connection);
    server->memory -= connection->memory;
    if (connection->counted) {
        server->stats.connections--;
    } else {
        server->rejecting--;
    }
    id_table_release(&connection->by_id);
    buffer_release(&connection->in);
    buffer_release(&connection->out);
    free(connection);
    server_settle(server);
}

void connection_reject_quietly(struct connection *connection, enum kth_status status,
                               const char *text)
{
    if (connection->state >= CONNECTION_ENDING) return;
    connection_send_error(connection, FRAME_ERROR, 0, status, text);
    end(connection);
}

void connection_reject(struct connection *connection, enum kth_status status, const char *text)
{
    if (connection->state >= CONNECTION_ENDING) return;
    log_client(connection, 2, "event=client_refused",
               text == NULL ? kth_status_text(status) : text);
    connection_reject_quietly(connection, status, text);
}

void connection_goodbye(struct connection *connection, enum kth_status status, const char *text)
{
    if (connection->state >= CONNECTION_ENDING || connection->goodbye) return;
    connection->goodbye = true;
    connection_send_error(connection, FRAME_GOODBYE, 0, status, text);
    connection_settle(connection);
}

void connection_evict(struct connection *connection)
{
    log_client(connection, 1, "event=client_stalled",
               "connection memory is exhausted and this client has the most unread responses");
    connection_close(connection);
}

/* ---- Deadlines ---- */

static void clock_arm(struct connection *connection, uint32_t after_ms)
{
    deadline_arm(&connection->server->deadlines, &connection->clock, after_ms);
}

/* Extends the hello timeout, up to idle_ms, while the server has enough free connection slots.
 * Returns false if the time is up.
 *
 * The handshake can be slow during a connection storm or on a busy client machine. A rejected
 * client would only start over, which costs both sides more than waiting. */
static bool extend_hello_timeout(struct connection *connection)
{
    const struct server *server = connection->server;
    const struct server_options *options = &server->options;
    uint32_t many = options->connections_max - options->connections_max / SPARE_DIVISOR;
    connection->waited_ms += options->hello_ms;
    if (connection->waited_ms >= options->idle_ms) return false;
    if (server->stats.connections >= many) return false;
    clock_arm(connection, options->hello_ms);
    return true;
}

static void on_clock(struct deadline *deadline)
{
    struct connection *connection = RING_OWNER(deadline, struct connection, clock);
    const struct server_options *options = &connection->server->options;
    char text[80];
    switch (connection->state) {
    case CONNECTION_HELLO:
        if (connection->login_retry != NULL) {
            handshake_retry(connection);
            break;
        }
        if (extend_hello_timeout(connection)) break;
        (void)snprintf(text, sizeof(text), "no hello received within %u ms", connection->waited_ms);
        connection_reject(connection, KTH_ERR_TIMEOUT, text);
        break;
    case CONNECTION_OPEN:
        if (connection->by_id.count > 0 || connection_unsent(connection) > 0) {
            clock_arm(connection, options->idle_ms);
            break;
        }
        (void)snprintf(text, sizeof(text), "the connection was idle for %u ms", options->idle_ms);
        connection_goodbye(connection, KTH_ERR_TIMEOUT, text);
        break;
    case CONNECTION_ENDING: connection_close(connection); break;
    case CONNECTION_CLOSING: break;
    }
}

static void on_stall(struct deadline *deadline)
{
    struct connection *connection = RING_OWNER(deadline, struct connection, stall);
    if (stream_queued_bytes(&connection->stream) == 0) return;
    uint64_t sent_bytes = stream_sent_bytes(&connection->stream);
    if (sent_bytes == connection->stall_sent_bytes) {
        log_client(connection, 1, "event=client_stalled",
                   "the client is not reading its responses");
        connection_close(connection);
        return;
    }
    connection->stall_sent_bytes = sent_bytes;
    deadline_arm(&connection->server->deadlines, &connection->stall,
                 connection->server->options.write_stall_ms);
}

/* ---- Writing ---- */

static void mark_dirty(struct connection *connection)
{
    if (ring_is_empty(&connection->dirty)) {
        ring_add(&connection->server->dirty, &connection->dirty);
    }
}

void connection_send(struct connection *connection, const struct frame *frame)
{
    struct buffer *out = &connection->out;
    if (connection->state >= CONNECTION_ENDING) return;
    if (out->size == 0) (void)buffer_reserve(out, connection->out_hint);
    frame_encode(out, frame);
    if (out->failed) {
        log_client(connection, 1, "event=client_stalled",
                   "the client's unread responses exceed the write queue limit");
        connection_close(connection);
        return;
    }
    mark_dirty(connection);
}

void connection_send_wire_error(struct connection *connection, uint16_t type, uint64_t id,
                                const struct wire_error *error)
{
    struct buffer payload;
    buffer_init(&payload, FRAME_ERROR_BYTES_MAX);
    wire_error_encode(&payload, error);
    if (payload.failed) {
        connection_close(connection);
    } else {
        struct frame frame = {.request_id = id, .type = type, .payload = buffer_slice(&payload)};
        connection_send(connection, &frame);
    }
    buffer_release(&payload);
}

void connection_send_error(struct connection *connection, uint16_t type, uint64_t id,
                           enum kth_status status, const char *text)
{
    struct service *service = connection->server->options.service;
    struct service_leader leader = {0};
    service->ops->leader(service, &leader);
    struct wire_error error = {
        .status = status,
        .leader_id = leader.id,
        .leader_address = leader.address,
        .text = slice_text(text == NULL ? kth_status_text(status) : text),
    };
    connection_send_wire_error(connection, type, id, &error);
}

void connection_flush(struct connection *connection)
{
    struct server *server = connection->server;
    ring_remove(&connection->dirty);
    if (connection->out.size > 0) {
        size_t size = 0;
        size_t slack = connection->out.capacity - connection->out.size;
        uint8_t *bytes = buffer_take(&connection->out, &size);
        if (slack > SLACK_BYTES) { /* A slow reader would pin the unused space. */
            uint8_t *fitting = realloc(bytes, size);
            if (fitting != NULL) bytes = fitting;
        }
        /* The next iteration probably needs a similar size. The cap keeps one large response from
         * inflating later buffers. */
        connection->out_hint = size < STREAM_READ_BYTES ? size : STREAM_READ_BYTES;
        if (!stream_write(&connection->stream, bytes, size)) {
            if (connection->stream.state == STREAM_OPEN) {
                log_client(connection, 1, "event=client_stalled",
                           "the client's write queue is full");
            }
            connection_close(connection);
            return;
        }
    }
    if (stream_queued_bytes(&connection->stream) > 0 && !deadline_is_armed(&connection->stall)) {
        connection->stall_sent_bytes = stream_sent_bytes(&connection->stream);
        deadline_arm(&server->deadlines, &connection->stall, server->options.write_stall_ms);
    }
}

void connection_flushed(struct connection *connection)
{
    if (connection->state == CONNECTION_CLOSING) return;
    account(connection);
}

/* ---- Reading ---- */

/* Rejects a frame that is larger than one read if memory is low. The frame's bytes are discarded
 * instead of buffered. */
static void skip_if_large(struct connection *connection, struct slice rest, size_t frame_size)
{
    struct server *server = connection->server;
    if (frame_size <= STREAM_READ_BYTES || rest.size < FRAME_HEADER_BYTES ||
        !server_memory_short(server)) {
        return;
    }
    connection->skip_bytes = frame_size - rest.size;
    server->stats.refused++;
    connection_send_error(connection, FRAME_ERROR, frame_peek_request_id(rest), KTH_ERR_OVERLOADED,
                          "this node has reached its memory limit for connections; retry later");
}

static void reject_too_large(struct connection *connection, size_t payload_max)
{
    char text[96];
    (void)snprintf(text, sizeof(text), "the frame's payload is larger than the limit of %zu bytes",
                   payload_max);
    connection_reject(connection, KTH_ERR_TOO_LARGE, text);
}

void connection_pause(struct connection *connection)
{
    connection->paused = true;
    stream_pause(&connection->stream);
}

/* Returns true if @frame is a stale query that must wait for a later iteration. Thousands of stale
 * queries could otherwise starve the event loop. */
static bool must_wait(const struct connection *connection, const struct frame *frame)
{
    const struct service *service = connection->server->options.service;
    return frame->type == FRAME_REQUEST && (frame->flags & FRAME_FLAG_STALE) != 0 &&
           !service->ops->may_query_stale(service);
}

/* Decodes the frame at the start of @rest and returns its size. Returns 0 if the frame is
 * incomplete, has to wait or was rejected. */
static size_t next_frame(struct connection *connection, struct slice rest, struct frame *frame_out)
{
    size_t payload_max =
        connection->state == CONNECTION_HELLO ? FRAME_HELLO_BYTES_MAX : FRAME_REQUEST_BYTES_MAX;
    size_t size = rest.size == 0 ? 0 : frame_peek_size(rest, payload_max);
    if (size == 0) return 0;
    if (size == SIZE_MAX) {
        reject_too_large(connection, payload_max);
    } else if (rest.size < size) {
        skip_if_large(connection, rest, size);
    } else if (frame_decode(slice_of(rest.data, size), frame_out) != KTH_OK) {
        connection_reject(connection, KTH_ERR_FORMAT,
                          "a frame has an invalid checksum, type or size");
    } else if (frame_out->type == FRAME_REQUEST && is_full(connection)) {
        connection_pause(connection);
    } else if (must_wait(connection, frame_out)) {
        connection_pause(connection);
        ring_add(&connection->server->readers, &connection->resumed);
    } else {
        return size;
    }
    return 0;
}

/* Handles the complete frames at the start of @bytes. Returns the number of bytes consumed. */
static size_t take_frames(struct connection *connection, struct slice bytes)
{
    size_t used = 0;
    while (takes_frames(connection)) {
        struct frame frame;
        size_t size =
            next_frame(connection, slice_of(bytes.data + used, bytes.size - used), &frame);
        if (size == 0) break;
        used += size;
        handle_frame(connection, &frame);
        if (takes_frames(connection) && must_pause(connection)) connection_pause(connection);
    }
    return connection->skip_bytes > 0 ? bytes.size : used;
}

static void take_kept_frames(struct connection *connection)
{
    struct buffer *in = &connection->in;
    if (in->size == 0) return;
    size_t used = take_frames(connection, buffer_slice(in));
    if (used == in->size) {
        if (in->capacity > IN_KEPT_BYTES) {
            buffer_release(in);
        } else {
            buffer_clear(in);
        }
    } else if (used > 0) {
        memmove(in->data, in->data + used, in->size - used);
        in->size -= used;
    }
}

static void on_read(struct stream *stream, const uint8_t *data, size_t size)
{
    struct connection *connection = connection_of(stream);
    struct slice bytes = slice_of(data, size);
    if (connection->skip_bytes > 0) {
        size_t skip = bytes.size < connection->skip_bytes ? bytes.size : connection->skip_bytes;
        connection->skip_bytes -= skip;
        bytes = slice_of(bytes.data + skip, bytes.size - skip);
    }
    if (connection->in.size == 0) {
        size_t used = take_frames(connection, bytes);
        bytes = slice_of(bytes.data + used, bytes.size - used);
        if (bytes.size > 0 && connection->state < CONNECTION_ENDING) {
            buffer_put(&connection->in, bytes.data, bytes.size);
        }
    } else {
        buffer_put(&connection->in, bytes.data, bytes.size);
        if (!connection->in.failed) take_kept_frames(connection);
    }
    if (connection->in.failed) {
        connection_reject(connection, KTH_ERR_NOMEM, NULL);
    }
    if (connection->state >= CONNECTION_ENDING) return;
    account(connection);
    if (connection->state == CONNECTION_OPEN) {
        clock_arm(connection, connection->server->options.idle_ms);
    }
}

static void on_drained(struct stream *stream)
{
    struct connection *connection = connection_of(stream);
    account(connection);
    connection_settle(connection);
}

void connection_resume(struct connection *connection)
{
    ring_remove(&connection->resumed);
    if (connection->state != CONNECTION_OPEN || !connection->paused) return;
    /* The next response or drain event tries again. */
    if (must_pause(connection) || is_full(connection)) return;
    connection->paused = false;
    take_kept_frames(connection);
    if (takes_frames(connection)) {
        stream_resume(&connection->stream);
        account(connection);
    }
}

void connection_settle(struct connection *connection)
{
    struct server *server = connection->server;
    if (connection->state >= CONNECTION_ENDING) return;
    if (connection->goodbye && connection->by_id.count == 0) {
        end(connection);
        return;
    }
    if (connection->paused && ring_is_empty(&connection->resumed) && !must_pause(connection) &&
        !is_full(connection)) {
        ring_add(&server->resumed, &connection->resumed);
        server_wake(server);
    }
}

/* ---- Opening ---- */

static const struct stream_events events = {
    .on_read = on_read,
    .on_drained = on_drained,
    .on_closed = on_closed,
};

static size_t queue_bytes_max(const struct server_options *options)
{
    return (size_t)options->write_queue_max * OVERRUN_FACTOR + FRAME_RESULT_BYTES_MAX;
}

/* Creates a connection, but does not open its stream. */
static struct connection *connection_new(struct server *server, bool counted)
{
    struct connection *connection = calloc(1, sizeof(*connection));
    if (connection == NULL) return NULL;
    connection->server = server;
    connection->state = CONNECTION_HELLO;
    connection->counted = counted;
    buffer_init(&connection->in, FRAME_HEADER_BYTES + FRAME_REQUEST_BYTES_MAX + STREAM_READ_BYTES);
    buffer_init(&connection->out, queue_bytes_max(&server->options));
    id_table_init(&connection->by_id);
    ring_init(&connection->link);
    ring_init(&connection->dirty);
    ring_init(&connection->resumed);
    ring_init(&connection->requests);
    deadline_init(&connection->clock, on_clock);
    deadline_init(&connection->stall, on_stall);
    ring_add(&server->connections, &connection->link);
    if (connection->counted) {
        server->stats.connections++;
        server->stats.accepted++;
    } else {
        server->rejecting++;
        server->stats.refused++;
    }
    return connection;
}

static struct stream_options stream_options_of(const struct server_options *options)
{
    return (struct stream_options){
        .events = &events,
        .queue_bytes_max = queue_bytes_max(options),
        .drain_bytes = options->write_queue_max / 2,
        .keepalive_s = KEEPALIVE_S,
        /* Longer than the stall timeout, so that a stalled client is not reported as a lost one. */
        .unacked_ms_max = 2 * options->write_stall_ms,
        .tls = options->tls,
        .tls_role = options->tls_clients ? TLS_SERVER_MUTUAL : TLS_SERVER,
    };
}

bool connection_accept(struct server *server, int fd, enum kth_status rejection)
{
    struct connection *connection = connection_new(server, rejection == KTH_OK);
    if (connection == NULL) return false;
    struct stream_options stream_options = stream_options_of(&server->options);
    stream_adopt(&connection->stream, &server->group, &stream_options, fd);
    clock_arm(connection, server->options.hello_ms);
    if (rejection != KTH_OK) connection_reject(connection, rejection, NULL);
    return true;
}

bool connection_adopt(struct server *server, int fd)
{
    struct connection *connection = connection_new(server, true);
    if (connection == NULL) return false;
    connection->is_internal = true;
    struct stream_options stream_options = stream_options_of(&server->options);
    stream_options.tls = NULL;
    stream_adopt(&connection->stream, &server->group, &stream_options, fd);
    clock_arm(connection, server->options.hello_ms);
    return true;
}
