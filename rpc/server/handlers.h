/* handlers.h - Dispatches client frames: decodes and validates each request, then routes it to the
 * local service or to the leader. */
#ifndef KTH_RPC_SERVER_HANDLERS_H
#define KTH_RPC_SERVER_HANDLERS_H

#include "rpc/server/connection.h"
#include "rpc/server/requests.h"

/* Handles one decoded frame. This may close the connection. */
void handle_frame(struct connection *connection, const struct frame *frame);

#endif
