/* readiness.h - Asks the sandbox's nodes about their state. These requests bypass the proxy. */
#ifndef KTH_CLIENT_CLI_SANDBOX_READINESS_H
#define KTH_CLIENT_CLI_SANDBOX_READINESS_H

#include "client/cli/sandbox/sandbox.h"

/* Returns true if no node is starting or stopping, and all nodes that are up are ready and follow the
 * same leader, whose id is stored in @leader_out. A minority is settled without a leader, which is 0.
 * Otherwise writes the reason to `error`. */
bool sandbox_is_settled(struct sandbox *sandbox, unsigned *leader_out);

/* Returns the id of a node that is up and considers itself the leader, or 0. Asks node @likely first,
 * unless that is 0. */
unsigned sandbox_leader_find(struct sandbox *sandbox, unsigned likely);

#endif
