#include "rpc/api/upstream/api_clients.h"

#include <stdlib.h>
#include <xxhash.h>

#include "raft_fsm/base/assert.h"
#include "rpc/client/os.h"

#define POLL_MS 1000u

static void end_if_closed(struct api_clients *api_clients)
{
    bool timer_ended = api_clients->timer.data == NULL;
    if (timer_ended && api_clients->closing == 0) api_clients->closed(api_clients);
}

static void on_conn_closed(struct node_conn *node_conn)
{
    struct api_client *api_client = RING_OWNER(node_conn, struct api_client, node_conn);
    struct api_clients *api_clients = api_client->api_clients;
    token_wipe(&api_client->token);
    free(api_client);
    api_clients->closing--;
    end_if_closed(api_clients);
}

static void client_close(struct api_client *api_client)
{
    KTH_ASSERT(api_client->ref_count == 0);
    ring_remove(&api_client->link);
    api_client->api_clients->count--;
    api_client->api_clients->closing++;
    session_pool_release(&api_client->leases);
    node_conn_close(&api_client->node_conn, on_conn_closed);
}

/* Returns true if the client has no references, connections or sessions, and can be freed. */
static bool is_unused(const struct api_client *api_client)
{
    return api_client->ref_count == 0 && !node_conn_is_open(&api_client->node_conn) &&
           api_client->leases.count == 0;
}

static void on_timer(uv_timer_t *timer)
{
    struct api_clients *api_clients = timer->data;
    struct ring *next;
    for (struct ring *at = api_clients->all.next; at != &api_clients->all; at = next) {
        struct api_client *api_client = RING_OWNER(at, struct api_client, link);
        next = at->next;
        session_pool_tick(&api_client->leases);
        if (is_unused(api_client)) client_close(api_client);
    }
}

void api_clients_init(struct api_clients *api_clients, uv_loop_t *loop,
                      int (*open_fd)(void *context), void *context, uint32_t count_max)
{
    *api_clients = (struct api_clients){
        .loop = loop, .open_fd = open_fd, .context = context, .count_max = count_max};
    ring_init(&api_clients->all);
    os_random_fill(&api_clients->seed, sizeof api_clients->seed);
    (void)uv_timer_init(loop, &api_clients->timer);
    api_clients->timer.data = api_clients;
    (void)uv_timer_start(&api_clients->timer, on_timer, POLL_MS, POLL_MS);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct api_clients *api_clients = handle->data;
    handle->data = NULL;
    end_if_closed(api_clients);
}

void api_clients_close(struct api_clients *api_clients,
                       void (*closed)(struct api_clients *api_clients))
{
    api_clients->closed = closed;
    while (!ring_is_empty(&api_clients->all)) {
        client_close(RING_OWNER(api_clients->all.next, struct api_client, link));
    }
    uv_close((uv_handle_t *)&api_clients->timer, on_timer_closed);
}

static uint32_t count_unauthenticated(const struct api_clients *api_clients)
{
    uint32_t count = 0;
    for (struct ring *at = api_clients->all.next; at != &api_clients->all; at = at->next) {
        const struct api_client *api_client = RING_OWNER(at, struct api_client, link);
        count += !node_conn_is_open(&api_client->node_conn) && api_client->leases.count == 0;
    }
    return count;
}

/* Makes space for a new client, evicting the least recently used idle client if necessary. Returns
 * false if all clients are in use or too many are waiting for authentication. */
static bool make_space(struct api_clients *api_clients, bool urgent)
{
    uint32_t kept = urgent ? api_clients->count_max / API_CLIENTS_RESERVE_DIVISOR : 0;
    uint32_t new_max = api_clients->count_max / API_CLIENTS_UNAUTHENTICATED_DIVISOR + kept;
    if (api_clients->count >= new_max && count_unauthenticated(api_clients) >= new_max) {
        return false;
    }
    if (api_clients->count < api_clients->count_max + kept) return true;
    for (struct ring *at = api_clients->all.next; at != &api_clients->all; at = at->next) {
        struct api_client *api_client = RING_OWNER(at, struct api_client, link);
        if (api_client->ref_count > 0) continue;
        client_close(api_client);
        return true;
    }
    return false;
}

static struct api_client *client_new(struct api_clients *api_clients, const struct token *token,
                                     bool urgent)
{
    if (!make_space(api_clients, urgent)) return NULL;
    struct api_client *api_client = calloc(1, sizeof *api_client);
    if (api_client == NULL) return NULL;
    api_client->api_clients = api_clients;
    api_client->token = *token;
    node_conn_init(&api_client->node_conn, api_clients->loop, api_clients->open_fd,
                   api_clients->context, &api_client->token);
    api_client->node_conn.always_send_from = api_clients->always_send_from;
    session_pool_init(&api_client->leases, &api_client->node_conn);
    ring_init(&api_client->link);
    api_clients->count++;
    return api_client;
}

/* Compares randomly seeded hashes first, so the lookup time reveals nothing about other tokens. */
struct api_client *api_clients_acquire(struct api_clients *api_clients, const struct token *token,
                                       bool urgent)
{
    uint64_t hash = XXH3_64bits_withSeed(token->text, token->size, api_clients->seed);
    struct api_client *api_client = NULL;
    for (struct ring *at = api_clients->all.previous; at != &api_clients->all; at = at->previous) {
        api_client = RING_OWNER(at, struct api_client, link);
        if (api_client->hash == hash &&
            slice_equal(token_slice(&api_client->token), token_slice(token))) {
            break;
        }
        api_client = NULL;
    }
    if (api_client == NULL) api_client = client_new(api_clients, token, urgent);
    if (api_client == NULL) return NULL;
    api_client->hash = hash;
    ring_remove(&api_client->link);
    ring_add(&api_clients->all, &api_client->link);
    api_client_ref(api_client);
    return api_client;
}

void api_client_ref(struct api_client *api_client)
{
    api_client->ref_count++;
}

/* A client that failed authentication is freed immediately, so invalid tokens occupy no slots. */
void api_client_unref(struct api_client *api_client)
{
    KTH_ASSERT(api_client->ref_count > 0);
    api_client->ref_count--;
    if (is_unused(api_client)) client_close(api_client);
}
