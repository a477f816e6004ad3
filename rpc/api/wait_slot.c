#include "rpc/api/wait_slot.h"

#include "rpc/api/api_internal.h"

bool wait_slot_reserve(struct api_request *request)
{
    request->slot = exchange_reserve_wait_slot(request->exchange) ? SLOT_HELD : SLOT_DENIED;
    return request->slot == SLOT_HELD;
}

bool wait_slot_reject_if_denied(struct api_request *request)
{
    if (request->slot != SLOT_DENIED) return false;
    api_reject(request, KTH_ERR_OVERLOADED, NULL, API_TOO_MANY_WAITING);
    return true;
}
