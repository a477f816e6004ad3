/* admission.h - Holds requests back until the node's gate (gate.h) lets them pass.
 *
 * The gate is in front of both the service and the forwarding links. The requests of a connection
 * form one flow, so they keep their order. There are two exceptions:
 *
 * - A lease renewal does not wait.
 * - A request with FRAME_FLAG_UNORDERED waits only if it is large, and then in a separate flow.
 *
 * A held request that times out or is canceled has no effect. Loop thread only. */
#ifndef KTH_RPC_SERVER_ADMISSION_H
#define KTH_RPC_SERVER_ADMISSION_H

#include "rpc/server/requests.h"

/* Beyond this, a large command gets KTH_ERR_OVERLOADED. If its flow is empty, it may also use the
 * reserve. These bytes do not count toward memory_max, at which the node would reject claims. */
#define ADMISSION_HELD_BYTES_MAX (80u * 1024 * 1024)
#define ADMISSION_RESERVE_BYTES  (16u * 1024 * 1024)

struct command;

/* Routes, holds or fails @request, which must be NEW. */
void admission_enter(struct request *request, const struct command *command);

/* Routes the held requests that may pass now. */
void admission_pump(struct server *server);

#endif
