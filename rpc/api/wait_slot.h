/* wait_slot.h - Admission control for long polls.
 *
 * A request needs a wait slot only to wait. If no slot is free, the request runs once without
 * waiting, and is rejected only if its result is not ready. An empty result would make the client
 * poll again immediately, whereas an error makes it back off or try another node. */
#ifndef KTH_RPC_API_WAIT_SLOT_H
#define KTH_RPC_API_WAIT_SLOT_H

#include "rpc/api/request.h"

/* Reserves a slot until the request ends. Returns false if the request must run without waiting. */
bool wait_slot_reserve(struct api_request *request);

/* Call this for a result that the request would have waited to improve on, such as no jobs. Rejects
 * the request and returns true if it was denied a slot. */
bool wait_slot_reject_if_denied(struct api_request *request);

#endif
