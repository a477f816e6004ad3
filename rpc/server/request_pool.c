/* request_pool.c - Allocates, recalls and releases requests. Nothing here sends a response. */
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "rpc/server/requests.h"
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

struct request *request_pool_get(struct request_pool *pool)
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

void request_leave_gate(struct request *request, enum gate_outcome outcome)
{
    if (request->ticket.state == GATE_OUTSIDE) return;
    struct server *server = server_of(request);
    gate_leave(&server->gate, &request->ticket, outcome, uv_now(server->options.loop));
    if (gate_first(&server->gate) != NULL) server_wake(server);
}

void request_release(struct request *request)
{
    KTH_ASSERT(request->state == REQUEST_NEW);
    KTH_ASSERT(request->bytes == NULL);
    struct connection *connection = request->connection;
    struct server *server = connection->server;
    request_leave_gate(request, GATE_FAILED);
    deadline_cancel(&request->deadline);
    free(request->selection.bytes);
    server->memory -= request->selection.size;
    id_table_remove(&connection->by_id, &request->by_id);
    ring_remove(&request->link);
    request->state = REQUEST_FREE;
    pool_put(&server->pool, request);
    KTH_ASSERT(server->request_count > 0);
    server->request_count--;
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
    case REQUEST_HELD:
    case REQUEST_FORWARDED: request->recall(request); break;
    case REQUEST_FREE: KTH_ASSERT(request->state != REQUEST_FREE); break;
    }
    request_leave_gate(request, GATE_ABANDONED);
    request->state = REQUEST_NEW;
}
