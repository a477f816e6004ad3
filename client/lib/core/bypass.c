#include "client/lib/core/bypass.h"

#include <stdlib.h>

#include "rpc/client/os.h"

#define CONGESTED_BYTES 65536u
#define UPLOAD_MS       2000u /* An upload has stalled if it makes no progress for this long. */
/* Requests that have timed out can still fill the buffers of the network or of a proxy, so a
 * connection counts as congested for this much longer. */
#define LINGER_MS 60000u

static thread_local uint64_t congested_until_ms; /* Each worker has one heartbeat thread. */

struct bypass {
    struct shared_engine engine;
    struct credential credential;
};

/* Returns true if a new call could wait for large requests, or for a response that is arriving. */
static bool is_congested(const struct call_engine *calls)
{
    uint64_t request_id = 0;
    if (dial_is_uploading(&calls->dial, UPLOAD_MS)) return true;
    size_t size = protocol_pending(&calls->dial.protocol).size;
    for (size_t i = 0; i < calls->open.sent.capacity; i++) {
        const struct call *call = calls->open.sent.slots[i].value;
        if (call != NULL) size += call->command.size;
    }
    return size >= CONGESTED_BYTES || protocol_partial(&calls->dial.protocol, &request_id) > 0;
}

/* Ends the call at the first error, such as the node's connection limit. */
static uint64_t give_up_on_error(void *context, uint64_t now_ms, uint64_t due_ms)
{
    struct call_engine *calls = context;
    if (calls->node_error[0] == '\0') return due_ms;
    call_engine_give_up(calls);
    return now_ms;
}

/* Returns NULL if memory runs out or the access token is unreadable. The caller holds the lock. */
static struct bypass *bypass_new(struct kth_client *client)
{
    const struct call_engine *model = &client->engine.calls;
    struct error err = {.status = KTH_OK};
    struct bypass *bypass = calloc(1, sizeof *bypass);
    if (bypass == NULL || !credential_get(&client->credential, &bypass->credential.token, &err)) {
        free(bypass);
        return NULL;
    }
    struct call_engine *calls = &bypass->engine.calls;
    calls->endpoints = model->endpoints;
    if (model->dial.state == DIAL_OPEN) calls->endpoints.hinted = model->node;
    call_engine_init(calls, client->name, model->connect_timeout_ms);
    dial_init_like(&calls->dial, &model->dial);
    calls->dial.token_context = &bypass->credential;
    shared_engine_init(&bypass->engine);
    bypass->engine.watch = give_up_on_error;
    bypass->engine.watch_context = calls;
    return bypass;
}

void bypass_run(struct kth_client *client, struct call *call, uint64_t deadline_ms)
{
    shared_engine_lock(&client->engine);
    uint64_t now_ms = os_now_ms();
    bool is_open = client->engine.calls.dial.state == DIAL_OPEN;
    if (is_open && is_congested(&client->engine.calls)) congested_until_ms = now_ms + LINGER_MS;
    struct bypass *bypass = now_ms < congested_until_ms ? bypass_new(client) : NULL;
    shared_engine_unlock(&client->engine);
    if (bypass != NULL) {
        struct waiter waiter;
        waiter_init(&waiter);
        call->deadline_ms = deadline_ms;
        shared_engine_submit(&bypass->engine, &waiter, call);
        (void)shared_engine_take(&bypass->engine, &waiter);
        waiter_release(&waiter);
        shared_engine_release(&bypass->engine);
        credential_release(&bypass->credential);
        free(bypass);
        if (call->status == KTH_OK || os_now_ms() >= deadline_ms) return;
    }
    client_run_all(client, call, 1, deadline_ms);
}
