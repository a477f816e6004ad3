#include "rpc/api/wait_slot.h"

#include "raft_fsm/base/features.h"
#include "rpc/api/api_internal.h"

/* A restart leaves a node's pooled sessions behind for a day. Until the cluster can evict them,
 * claims with pooled sessions have fixed limits on every machine. */
#define POOLED_WAITS_MAX  3072u
#define POOLED_CLAIMS_MAX 3840u
/* Long polls that were denied a slot may add only a few sessions. */
#define POOLED_DENIED_MAX (POOLED_WAITS_MAX + 64u)

bool wait_slot_reserve(struct api_request *request)
{
    request->slot = exchange_reserve_wait_slot(request->exchange) ? SLOT_HELD : SLOT_DENIED;
    return request->slot == SLOT_HELD;
}

bool wait_slot_admit_pooled(struct api_request *request, bool waits)
{
    struct api *api = request->api;
    bool is_limited = !feature_at(api->options.node->level, FEATURE_SESSION_EVICTION);
    bool is_denied = is_limited && waits && api->pooled_waits >= POOLED_WAITS_MAX;
    uint32_t claims_max = is_denied ? POOLED_DENIED_MAX : POOLED_CLAIMS_MAX;
    if (is_limited && api->pooled_claims >= claims_max) return false;
    request->is_pooled_claim = true;
    api->pooled_claims++;
    if (is_denied) {
        exchange_count_limit(request->exchange, HTTP_LIMIT_POOLED_SESSIONS);
        request->slot = SLOT_DENIED;
    } else if (waits && wait_slot_reserve(request)) {
        api->pooled_waits++;
    }
    return true;
}

bool wait_slot_reject_if_denied(struct api_request *request)
{
    if (request->slot != SLOT_DENIED) return false;
    api_reject(request, KTH_ERR_OVERLOADED, NULL, API_TOO_MANY_WAITING);
    return true;
}

void wait_slot_release(const struct api_request *request)
{
    if (!request->is_pooled_claim) return;
    request->api->pooled_claims--;
    if (request->slot == SLOT_HELD) request->api->pooled_waits--;
}
