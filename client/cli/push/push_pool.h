/* push_pool.h - The connection pool, with one connection for each possible slot. Thread-safe. */
#ifndef KTH_CLIENT_CLI_PUSH_PUSH_POOL_H
#define KTH_CLIENT_CLI_PUSH_PUSH_POOL_H

#include "client/cli/push/push_http.h"
#include "client/lib/worker/worker_internal.h"

struct push_pool {
    atomic_bool is_taken[WORKER_TASKS_MAX];
    struct push_http connections[WORKER_TASKS_MAX];
};

/* Initializes a zeroed @pool. */
void push_pool_init(struct push_pool *pool, struct push_endpoint *endpoint);
void push_pool_release(struct push_pool *pool);

/* Returns the first free connection, so that a light load keeps few connections in use. */
struct push_http *push_pool_take(struct push_pool *pool);
void push_pool_put(struct push_pool *pool, const struct push_http *http);

/* Closes the connections that have idled for a second. An idle connection can occupy the server's
 * only thread, and the server might close it just as a job is sent. */
void push_pool_close_idle(struct push_pool *pool);

#endif
