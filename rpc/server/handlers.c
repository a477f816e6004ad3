#include "rpc/server/handlers.h"

#include <stdio.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "rpc/server/admission.h"
#include "rpc/server/handshake.h"
#include "rpc/server/server_internal.h"

#define FLAGS_KNOWN (FRAME_FLAG_FORWARDED | FRAME_FLAG_STALE | FRAME_FLAG_UNORDERED)

/* ---- Requests ---- */

/* Returns the reason why a client may not send @command in @frame, or NULL if the request is
 * valid. */
static const char *request_error(const struct frame *frame, const struct command *command)
{
    if ((frame->flags & ~FLAGS_KNOWN) != 0) {
        return "the request frame sets a flag that this node's release does not support";
    }
    if (command_info(command->type)->kind == COMMAND_KIND_LEADERS) {
        return "clients cannot send the commands that advance the clock or run a schedule; only "
               "the leader issues them";
    }
    if ((frame->flags & FRAME_FLAG_STALE) != 0 && !command_is_query(command->type)) {
        return "the stale flag is valid only for queries, not for commands that change data";
    }
    return NULL;
}

/* Returns false, without responding, if the query must wait for the disk. */
static bool respond_stale(struct connection *connection, const struct frame *frame,
                          const struct command *query)
{
    struct service *service = connection->server->options.service;
    struct service_call call = {.caller = connection->caller, .command = query, .stale = true};
    struct buffer result;
    struct error err;
    buffer_init(&result, FRAME_RESULT_BYTES_MAX);
    enum kth_status status = service->ops->query_stale(service, &call, &result, &err);
    if (status == KTH_ERR_BUSY) {
        buffer_release(&result);
        return false;
    }
    if (status != KTH_OK) {
        connection_send_error(connection, FRAME_ERROR, frame->request_id, status, err.text);
    } else if (result.failed) {
        connection_send_error(connection, FRAME_ERROR, frame->request_id, KTH_ERR_NOMEM, NULL);
    } else {
        struct frame answer = {.request_id = frame->request_id,
                               .type = FRAME_RESULT,
                               .payload = buffer_slice(&result)};
        connection_send(connection, &answer);
    }
    buffer_release(&result);
    return true;
}

/* Returns the timeout of a request, in milliseconds. If the client set a timeout, it is limited to
 * the server's maximum. */
static uint32_t deadline_of(const struct server *server, const struct frame *frame,
                            uint32_t wait_ms)
{
    uint32_t default_ms = server->options.request_ms_max + wait_ms;
    uint32_t most_ms = server->options.request_ms_max + KTH_WAIT_MS_MAX;
    if (frame->deadline_ms == 0) return default_ms;
    return frame->deadline_ms < most_ms ? frame->deadline_ms : most_ms;
}

static void start_request(struct connection *connection, const struct frame *frame,
                          const struct command *command)
{
    struct server *server = connection->server;
    uint32_t wait_ms = command_wait_ms(command);
    struct request *request =
        request_new(connection, frame->request_id, deadline_of(server, frame, wait_ms));
    if (request == NULL) {
        connection_send_error(connection, FRAME_ERROR, frame->request_id, KTH_ERR_NOMEM, NULL);
        return;
    }
    request->type = command->type;
    request->flags = frame->flags;
    request->blocks = wait_ms > 0;
    admission_enter(request, command);
}

/* Returns true if this node responds directly from memory. A backup request always waits for the
 * disk, even if it has FRAME_FLAG_STALE. */
static bool is_served_locally(const struct frame *frame, uint16_t type)
{
    if ((frame->flags & FRAME_FLAG_STALE) != 0) return type != QUERY_BACKUP;
    return type == QUERY_CLUSTER || type == QUERY_NODE || type == QUERY_HISTORY ||
           type == QUERY_QUEUE_HISTORY || type == QUERY_TASKS || type == QUERY_VITALS ||
           type == QUERY_KEY || type == QUERY_LOST_MEMBERS;
}

/* Returns true for requests that are accepted even when memory is low: commands that finish work,
 * health checks, and the query that the HTTP server uses to check an access token. */
static bool is_urgent(uint16_t type)
{
    return command_info(type)->kind == COMMAND_KIND_ENDS_WORK || type == QUERY_NODE ||
           type == QUERY_CLUSTER;
}

static void handle_request(struct connection *connection, const struct frame *frame)
{
    struct server *server = connection->server;
    uint64_t id = frame->request_id;
    struct service *service = server->options.service;
    struct command command;
    struct error err;
    const char *why = NULL;

    if (id == 0 || id_table_find(&connection->by_id, id) != NULL) {
        connection_reject(
            connection, KTH_ERR_INVALID,
            id == 0 ? "the request id must not be 0"
                    : "the request id is already used by an unfinished request on this connection");
        return;
    }
    if (server->state != SERVER_OPEN) {
        connection_send_error(connection, FRAME_ERROR, id, KTH_ERR_SHUTDOWN, NULL);
        return;
    }
    request_attribute(connection, &connection->spoken_for);
    enum kth_status status = command_decode(frame->payload, &command, &why);
    if (server_memory_short(server) && !(status == KTH_OK && is_urgent(command.type))) {
        server->stats.refused++;
        connection_send_error(
            connection, FRAME_ERROR, id, KTH_ERR_OVERLOADED,
            "this node has reached its memory limit for connections; retry later");
        return;
    }
    if (status == KTH_OK) {
        why = request_error(frame, &command);
        if (why != NULL) status = KTH_ERR_INVALID;
    }
    if (status == KTH_OK && service->ops->check != NULL) {
        status = service->ops->check(service, connection->caller, &command, &err);
        if (status != KTH_OK) why = err.text;
    }
    if (status != KTH_OK) {
        connection_send_error(connection, FRAME_ERROR, id, status, why);
    } else if (is_served_locally(frame, command.type) &&
               respond_stale(connection, frame, &command)) {
        server->stats.requests++;
    } else {
        start_request(connection, frame, &command);
    }
}

/* ---- Frame dispatch ---- */

static void handle_cancel(struct connection *connection, const struct frame *frame)
{
    struct id_link *link = id_table_find(&connection->by_id, frame->request_id);
    /* The request may have completed while the cancellation was in flight. */
    if (link != NULL) request_drop(RING_OWNER(link, struct request, by_id));
}

void handle_frame(struct connection *connection, const struct frame *frame)
{
    char text[64];
    if (connection->state == CONNECTION_HELLO) {
        handshake_begin(connection, frame);
        return;
    }
    switch (frame->type) {
    case FRAME_REQUEST: handle_request(connection, frame); break;
    case FRAME_CANCEL: handle_cancel(connection, frame); break;
    case FRAME_PING: {
        struct frame pong = *frame;
        if (frame->payload.size > 0 && frame->payload.size <= FRAME_PING_BYTES_MAX) {
            connection->spoken_for.size = (uint8_t)frame->payload.size;
            memcpy(connection->spoken_for.address, frame->payload.data, frame->payload.size);
        }
        pong.type = FRAME_PONG;
        connection_send(connection, &pong);
        break;
    }
    case FRAME_PONG: break;
    default:
        (void)snprintf(text, sizeof(text), "unexpected frame type %u from a client", frame->type);
        connection_reject(connection, KTH_ERR_FORMAT, text);
        break;
    }
}
