/* routing.h - Chooses the node that serves a connection to the proxy.
 *
 * A node's address normally leads to that node, and the shared address to any running node. Under
 * `twice`, HTTP connections avoid the leader. A follower forwards their requests through the proxy
 * in the client protocol, so one decoder sees the completions of every API. */
#ifndef KTH_CLIENT_CLI_SANDBOX_ROUTING_H
#define KTH_CLIENT_CLI_SANDBOX_ROUTING_H

#include "client/cli/sandbox/faults.h"
#include "client/cli/sandbox/sandbox.h"

#define ROUTING_SHARED 0u

/* What the proxy knows about the cluster. */
struct routing {
    struct sandbox_node nodes[SANDBOX_NODES];
    unsigned leader; /* 0 if unknown. */
    struct faults faults;
};

/* The address that a client has connected to. */
struct entrance {
    unsigned id; /* A node id, or ROUTING_SHARED. */
    enum sandbox_port port;
};

/* Returns the id of the node for a new connection, or 0 if connections must be refused. */
unsigned routing_choose(const struct routing *routing, struct entrance entrance);

/* Returns false if a connection that leads to node @id must be closed, so that the client's next
 * connection takes another route. */
bool routing_allows(const struct routing *routing, struct entrance entrance, unsigned id);

/* Returns true if requests must wait, because their route depends on an election in progress. */
bool routing_must_wait(const struct routing *routing, struct entrance entrance);

#endif
