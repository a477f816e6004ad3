#include "rpc/server/requests.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "rpc/server/server_internal.h"

#define POOL_FREE_MAX 4096u

static struct server *server_of(const struct request *request)
{
    return request->connection->server;
}

void request_pool_init(struct request_pool *pool)
{
    ring_init(&pool->free);
    pool->free_count = 0;
}

void request_pool_release(struct request_pool *pool)
{
    struct ring *link = pool->free.next;
    while (link != &pool->free) {
        struct request *request = RING_OWNER(link, struct request, link);
        link = link->next;
        free(request);
    }
    ring_init(&pool->free);
    pool->free_count = 0;
}

static struct request *pool_get(struct request_pool *pool)
{
    if (ring_is_empty(&pool->free)) return malloc(sizeof(struct request));
    struct request *request = RING_OWNER(pool->free.next, struct request, link);
    KTH_ASSERT(request->state == REQUEST_FREE);
    ring_remove(&request->link);
    pool->free_count--;
    return request;
}

static void pool_put(struct request_pool *pool, struct request *request)
{
    if (pool->free_count == POOL_FREE_MAX) {
        free(request);
        return;
    }
    ring_add(&pool->free, &request->link);
    pool->free_count++;
}

/* Unlinks a request and returns it to the pool. This must happen before the response is sent,
 * because a failed send closes the connection and drops all requests that are still linked. */
static void unlink_request(struct request *request)
{
    KTH_ASSERT(request->state == REQUEST_NEW);
    KTH_ASSERT(request->bytes == NULL);
    struct connection *connection = request->connection;
    struct server *server = connection->server;
    deadline_cancel(&request->deadline);
    id_table_remove(&connection->by_id, &request->by_id);
    ring_remove(&request->link);
    request->state = REQUEST_FREE;
    pool_put(&server->pool, request);
    KTH_ASSERT(server->request_count > 0);
    server->request_count--;
}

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
    bool may_have_happened = request->state != REQUEST_PARKED && request_is_write(request);
    request_recall(request);
    if (may_have_happened) {
        request_fail(request, KTH_ERR_UNKNOWN,
                     "the deadline passed before the outcome was known; retry the request");
    } else {
        request_fail(request, KTH_ERR_TIMEOUT, NULL);
    }
}

struct request *request_new(struct connection *connection, uint64_t id, uint32_t deadline_ms)
{
    struct server *server = connection->server;
    struct request *request = pool_get(&server->pool);
    if (request == NULL) return NULL;
    *request = (struct request){
        .service = {.answer = on_answer},
        .connection = connection,
        .by_id = {.id = id},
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
    unlink_request(request);
    connection_send(connection, &frame);
    connection_settle(connection);
}

void request_fail(struct request *request, enum kth_status status, const char *text)
{
    struct connection *connection = request->connection;
    uint64_t id = request->by_id.id;
    if (status == KTH_ERR_OVERLOADED) connection->server->stats.refused++;
    unlink_request(request);
    connection_send_error(connection, FRAME_ERROR, id, status, text);
    connection_settle(connection);
}

void request_fail_as(struct request *request, const struct wire_error *error)
{
    struct connection *connection = request->connection;
    uint64_t id = request->by_id.id;
    unlink_request(request);
    connection_send_wire_error(connection, FRAME_ERROR, id, error);
    connection_settle(connection);
}

void request_drop(struct request *request)
{
    struct connection *connection = request->connection;
    request_recall(request);
    unlink_request(request);
    connection_settle(connection);
}

void request_recall(struct request *request)
{
    struct server *server = server_of(request);
    switch (request->state) {
    case REQUEST_NEW: return;
    case REQUEST_SERVICE:
        server->options.service->ops->cancel(server->options.service, &request->service);
        break;
    case REQUEST_PARKED:
    case REQUEST_FORWARDED: forward_recall(&server->forward, request); break;
    case REQUEST_FREE: KTH_ASSERT(request->state != REQUEST_FREE); break;
    }
    request->state = REQUEST_NEW;
}

bool request_is_write(const struct request *request)
{
    return command_is_write(request->type);
}
