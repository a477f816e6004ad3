#include "client/lib/core/cluster_pin.h"

#include "rpc/client/os.h"

#define BACKUP_WAIT_MS_MAX 15000u

/* Reads the access token under the handle's lock. pin_survey() queries the nodes without holding
 * the lock, so that other threads can continue their calls. */
static bool token_get(void *context, struct token *token_out, struct error *err)
{
    struct kth_client *client = context;
    shared_engine_lock(&client->engine);
    bool found = credential_get(&client->credential, token_out, err);
    shared_engine_unlock(&client->engine);
    return found;
}

enum kth_status pin_survey(struct kth_client *client, enum pin_purpose purpose,
                           struct cluster_survey *survey_out)
{
    struct call_engine *calls = &client->engine.calls;
    const struct dial model = {.program = CLIENT_PROGRAM,
                               .tls = client->tls,
                               .get_token = token_get,
                               .token_context = client};
    shared_engine_lock(&client->engine);
    const struct endpoints endpoints = calls->endpoints;
    shared_engine_unlock(&client->engine);
    *survey_out = (struct cluster_survey){.count = 0};
    if (endpoints.count == 1) return KTH_OK;

    uint32_t wait_ms = client->timeout_ms / (purpose == PIN_FOR_BACKUP ? 2 : 4);
    uint32_t wait_ms_max =
        purpose == PIN_FOR_BACKUP ? BACKUP_WAIT_MS_MAX : calls->connect_timeout_ms;
    if (wait_ms > wait_ms_max) wait_ms = wait_ms_max;
    if (!cluster_survey_run(&endpoints, &model, os_now_ms() + wait_ms, survey_out)) {
        return client_fail(client, KTH_ERR_NOMEM,
                           "not enough memory to connect to the listed nodes");
    }
    shared_engine_lock(&client->engine);
    for (uint32_t i = 0; i < survey_out->count; i++) {
        if (survey_out->cluster_ids[i] == 0) endpoints_defer(&calls->endpoints, i);
    }
    shared_engine_unlock(&client->engine);
    return KTH_OK;
}

void pin_set(struct kth_client *client, uint64_t cluster_id)
{
    shared_engine_lock(&client->engine);
    client->engine.calls.pins = true;
    client->engine.calls.pinned_id = cluster_id;
    shared_engine_unlock(&client->engine);
}

uint64_t pin_get(struct kth_client *client)
{
    shared_engine_lock(&client->engine);
    uint64_t cluster_id = client->engine.calls.pinned_id;
    shared_engine_unlock(&client->engine);
    return cluster_id;
}

void pin_connected(struct kth_client *client)
{
    struct call_engine *calls = &client->engine.calls;
    shared_engine_lock(&client->engine);
    if (calls->pinned_id == 0) calls->pinned_id = calls->cluster_id;
    shared_engine_unlock(&client->engine);
}
