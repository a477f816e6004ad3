#include "rpc/server/connection_reader.h"

#include <stdio.h>
#include <stdlib.h>

#include "rpc/net/address.h"
#include "rpc/server/handlers.h"
#include "rpc/server/handshake.h"
#include "rpc/server/server_internal.h"

#define KEEPALIVE_S    30u
#define IN_KEPT_BYTES  (16u * 1024) /* A larger input buffer is freed when it empties. */
#define OVERRUN_FACTOR 4u /* Unsent responses may reach this multiple of write_queue_max. */
/* The hello timeout is extended only while more than 1/8 of connections_max is free. */
#define SPARE_DIVISOR 8u

static struct connection *connection_of(struct stream *stream)
{
    return RING_OWNER(stream, struct connection, stream);
}

static bool takes_frames(const struct connection *connection)
{
    return !connection->paused &&
           (connection->state == CONNECTION_HELLO || connection->state == CONNECTION_OPEN);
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
        (void)snprintf(text, sizeof(text), "the client did not send its handshake within %u ms",
                       connection->waited_ms);
        connection_reject(connection, KTH_ERR_TIMEOUT, text);
        break;
    case CONNECTION_OPEN:
        if (connection->by_id.count > 0 || connection_unsent(connection) > 0) {
            clock_arm(connection, options->idle_ms);
            break;
        }
        (void)snprintf(text, sizeof(text), "closing the connection because it was idle for %u ms",
                       options->idle_ms);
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
        connection_log(connection, 1, "event=client_stalled",
                       "the client is not reading its responses");
        connection_close(connection);
        return;
    }
    connection->stall_sent_bytes = sent_bytes;
    deadline_arm(&connection->server->deadlines, &connection->stall,
                 connection->server->options.write_stall_ms);
}

/* ---- Reading ---- */

/* Rejects a large frame while memory is low. A frame is large if it does not fit in one read. The
 * frame's bytes are discarded instead of buffered. */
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
    (void)snprintf(text, sizeof(text),
                   "the request (frame payload) is larger than the limit of %zu bytes",
                   payload_max);
    connection_reject(connection, KTH_ERR_TOO_LARGE, text);
}

/* Returns true if @frame is a query with FRAME_FLAG_STALE that must wait for a later event-loop
 * iteration. Such queries run immediately, so thousands of them could otherwise starve the event
 * loop. */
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
                          "the node received a frame with an invalid checksum, type or size");
    } else if (frame_out->type == FRAME_REQUEST && connection_is_full(connection)) {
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
        if (takes_frames(connection) && connection_must_pause(connection)) {
            connection_pause(connection);
        }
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
    connection_count_memory(connection);
    if (connection->state == CONNECTION_OPEN) {
        clock_arm(connection, connection->server->options.idle_ms);
    }
}

static void on_drained(struct stream *stream)
{
    struct connection *connection = connection_of(stream);
    connection_count_memory(connection);
    connection_settle(connection);
}

void connection_resume(struct connection *connection)
{
    ring_remove(&connection->resumed);
    if (connection->state != CONNECTION_OPEN || !connection->paused) return;
    /* Stay paused. The server checks again when a request finishes or the write queue shrinks. */
    if (connection_must_pause(connection) || connection_is_full(connection)) return;
    connection->paused = false;
    take_kept_frames(connection);
    if (takes_frames(connection)) {
        stream_resume(&connection->stream);
        connection_count_memory(connection);
    }
}

/* ---- Opening and freeing ---- */

static void on_closed(struct stream *stream, const struct error *why)
{
    struct connection *connection = connection_of(stream);
    struct server *server = connection->server;
    if (connection->state < CONNECTION_ENDING && why->status != KTH_ERR_CLOSED) {
        server_log_event(server, 3, "event=client_lost why=\"%s\"", why->text);
    }
    connection->state = CONNECTION_CLOSING;
    connection_drop_requests(connection);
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

static const struct stream_events events = {
    .on_read = on_read,
    .on_drained = on_drained,
    .on_closed = on_closed,
};

/* Returns how many unsent bytes close a connection. Hundreds of waiting claims can share one
 * connection, and a single commit can give large jobs to them all. */
static size_t queue_bytes_max(const struct server_options *options)
{
    size_t least = (size_t)options->write_queue_max * OVERRUN_FACTOR + FRAME_RESULT_BYTES_MAX;
    size_t half = (size_t)(options->memory_max / 2);
    return half > least ? half : least;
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
    gate_flow_init(&connection->flows.ordered);
    gate_flow_init(&connection->flows.light);
    gate_flow_init(&connection->flows.heavy);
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
        /* The TCP timeout is longer than write_stall_ms. A client that stops reading is then
         * reported as stalled, not as a lost connection. */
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
    if (rejection != KTH_OK) connection_reject_quietly(connection, rejection, NULL);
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
