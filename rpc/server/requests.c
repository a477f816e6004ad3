#include "rpc/server/requests.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "rpc/server/server_internal.h"

/* Receives the service's response. */
static void on_answer(struct service_request *service, enum kth_status status, struct slice result)
{
    struct request *request = RING_OWNER(service, struct request, service);
    KTH_ASSERT(request->state == REQUEST_SERVICE);
    request->state = REQUEST_NEW;
    if (status == KTH_OK) {
        request_respond(request, result);
    } else {
        request_fail(request, status, NULL);
    }
}

static void on_deadline(struct deadline *deadline)
{
    struct request *request = RING_OWNER(deadline, struct request, deadline);
    bool was_sent = request->state != REQUEST_PARKED && request->state != REQUEST_HELD;
    bool may_have_happened = was_sent && request_has_effect(request);
    request_recall(request);
    if (may_have_happened) {
        request_fail(
            request, KTH_ERR_UNKNOWN,
            "the request timed out, and it may or may not have taken effect; retry the request");
    } else {
        request_fail(request, KTH_ERR_TIMEOUT, NULL);
    }
}

struct request *request_new(struct connection *connection, uint64_t id, uint32_t deadline_ms)
{
    struct server *server = connection->server;
    struct request *request = request_pool_get(&server->pool);
    if (request == NULL) return NULL;
    *request = (struct request){
        .service = {.answer = on_answer},
        .connection = connection,
        .by_id = {.id = id},
        .spoken_for = connection->spoken_for,
        .state = REQUEST_NEW,
    };
    if (!id_table_add(&connection->by_id, &request->by_id)) {
        free(request);
        return NULL;
    }
    ring_init(&request->wait_link);
    ring_add(&connection->requests, &request->link);
    deadline_init(&request->deadline, on_deadline);
    deadline_arm(&server->deadlines, &request->deadline, deadline_ms);
    server->request_count++;
    server->stats.requests++;
    return request;
}

void request_respond(struct request *request, struct slice result)
{
    struct connection *connection = request->connection;
    struct frame frame = {.request_id = request->by_id.id, .type = FRAME_RESULT, .payload = result};
    request_leave_gate(request, GATE_ANSWERED);
    request_release(request);
    connection_send(connection, &frame);
    connection_settle(connection);
}

void request_fail(struct request *request, enum kth_status status, const char *text)
{
    struct connection *connection = request->connection;
    uint64_t id = request->by_id.id;
    if (status == KTH_ERR_OVERLOADED) connection->server->stats.refused++;
    request_release(request);
    connection_send_error(connection, FRAME_ERROR, id, status, text);
    connection_settle(connection);
}

void request_fail_as(struct request *request, const struct wire_error *error)
{
    struct connection *connection = request->connection;
    uint64_t id = request->by_id.id;
    request_release(request);
    connection_send_wire_error(connection, FRAME_ERROR, id, error);
    connection_settle(connection);
}

void request_drop(struct request *request)
{
    struct connection *connection = request->connection;
    request_recall(request);
    request_release(request);
    connection_settle(connection);
}

void request_attribute(struct connection *connection, const struct spoken_for *client)
{
    const struct service_ops *ops = connection->server->options.service->ops;
    if (client->size == 0 || ops->speak_for == NULL) return;
    ops->speak_for(connection->caller, connection->is_internal,
                   slice_of(client->address, client->size));
}

bool request_has_effect(const struct request *request)
{
    return command_is_write(request->type) || request->type == QUERY_CHANGE;
}
