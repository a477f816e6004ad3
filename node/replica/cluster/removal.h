/* removal.h - Remembers across restarts that this node was removed or replaced.
 *
 * The log of such a node still lists the node as a member, and its former peers may be down
 * permanently. The file MARKER_REMOVED therefore exists from the removal until the node has caught
 * up with a leader again. The file affects only replica_is_outside(), and never Raft. */
#ifndef KTH_NODE_REPLICA_CLUSTER_REMOVAL_H
#define KTH_NODE_REPLICA_CLUSTER_REMOVAL_H

#include <stdint.h>

#include "rpc/net/error.h"

struct replica;

struct removal {
    bool has_marker;   /* The file MARKER_REMOVED exists. */
    uint64_t retry_ms; /* Earliest time to retry a failed change of the file. */
};

/* Checks at startup whether the file exists. */
enum kth_status removal_load(struct replica *r, struct error *err);

/* Creates or removes the file. Call in every event-loop iteration. */
void removal_run(struct replica *r);

#endif
