#include "client/cli/push/push_pool.h"

#include "rpc/client/os.h"

#define IDLE_MS_MAX 1000u

void push_pool_init(struct push_pool *pool, struct push_endpoint *endpoint)
{
    for (size_t i = 0; i < WORKER_TASKS_MAX; i++) {
        pool->connections[i].endpoint = endpoint;
    }
}

void push_pool_release(struct push_pool *pool)
{
    for (size_t i = 0; i < WORKER_TASKS_MAX; i++) {
        push_http_release(&pool->connections[i]);
    }
}

struct push_http *push_pool_take(struct push_pool *pool)
{
    size_t i = 0;
    while (atomic_exchange(&pool->is_taken[i], true)) {
        i = (i + 1) % WORKER_TASKS_MAX;
    }
    return &pool->connections[i];
}

void push_pool_put(struct push_pool *pool, const struct push_http *http)
{
    atomic_store(&pool->is_taken[http - pool->connections], false);
}

void push_pool_close_idle(struct push_pool *pool)
{
    uint64_t now_ms = os_now_ms();
    for (size_t i = 0; i < WORKER_TASKS_MAX; i++) {
        struct push_http *http = &pool->connections[i];
        if (atomic_exchange(&pool->is_taken[i], true)) continue;
        if (now_ms >= http->used_at_ms + IDLE_MS_MAX) push_http_close(http);
        push_pool_put(pool, http);
    }
}
