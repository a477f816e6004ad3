#include "rpc/server/connection.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "rpc/net/address.h"
#include "rpc/server/server_internal.h"

#define END_MS       5000u /* Time for the client to read the last bytes and close. */
#define END_DRAIN_MS 1000u
/* An output buffer with more unused capacity than this is shrunk before it is queued. */
#define SLACK_BYTES (64u * 1024)

size_t connection_unsent(const struct connection *connection)
{
    return connection->out.size + stream_queued_bytes(&connection->stream);
}

bool connection_is_full(const struct connection *connection)
{
    return connection->by_id.count >= connection->server->options.requests_max;
}

bool connection_must_pause(const struct connection *connection)
{
    return connection_unsent(connection) > connection->server->options.write_queue_max / 2;
}

void connection_count_memory(struct connection *connection)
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

void connection_log(struct connection *connection, int level, const char *event, const char *why)
{
    char text[ADDRESS_SHOW_MAX];
    server_log_event(connection->server, level, "%s client=%s why=\"%s\"", event,
                     connection_client(connection, text), why);
}

/* ---- Closing ---- */

void connection_drop_requests(struct connection *connection)
{
    KTH_ASSERT(connection->state >= CONNECTION_ENDING);
    while (!ring_is_empty(&connection->requests)) {
        struct request *request = RING_OWNER(connection->requests.next, struct request, link);
        request_recall(request);
        request_release(request);
    }
}

/* Closes the connection gracefully, after sending the queued output. */
static void end(struct connection *connection)
{
    struct server *server = connection->server;
    if (connection->state >= CONNECTION_ENDING) return;
    connection->state = CONNECTION_ENDING;
    connection_drop_requests(connection);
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
    connection_drop_requests(connection);
    ring_remove(&connection->resumed);
    ring_remove(&connection->dirty);
    stream_close(&connection->stream);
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
    connection_log(connection, 2, "event=client_refused",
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
    connection_log(connection, 1, "event=client_stalled",
                   "the node reached memory_max and disconnected this client, which had the most "
                   "unread responses");
    connection_close(connection);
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
        connection_log(
            connection, 1, "event=client_stalled",
            "the node disconnected this client because it had too many unread responses");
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
        /* Free the unused capacity, because a slow client could keep the buffer queued for a long
         * time. */
        if (slack > SLACK_BYTES) {
            uint8_t *fitting = realloc(bytes, size);
            if (fitting != NULL) bytes = fitting;
        }
        /* Remember the size for the next output buffer, which probably needs about as much. The cap
         * keeps one large response from inflating later buffers. */
        connection->out_hint = size < STREAM_READ_BYTES ? size : STREAM_READ_BYTES;
        if (!stream_write(&connection->stream, bytes, size)) {
            if (connection->stream.state == STREAM_OPEN) {
                connection_log(connection, 1, "event=client_stalled",
                               "the node disconnected this client because too much data was "
                               "waiting to be sent to it");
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
    connection_count_memory(connection);
}

/* ---- Flow control ---- */

void connection_pause(struct connection *connection)
{
    connection->paused = true;
    stream_pause(&connection->stream);
}

void connection_settle(struct connection *connection)
{
    struct server *server = connection->server;
    if (connection->state >= CONNECTION_ENDING) return;
    if (connection->goodbye && connection->by_id.count == 0) {
        end(connection);
        return;
    }
    if (connection->paused && ring_is_empty(&connection->resumed) &&
        !connection_must_pause(connection) && !connection_is_full(connection)) {
        ring_add(&server->resumed, &connection->resumed);
        server_wake(server);
    }
}
