/* node_fence.h - Permanently stops a node from voting and serving, but keeps its data readable.
 *
 * A node fences itself off if a majority contradicts its state (see failover/divergence.h), and
 * after a forced recovery on another node, to prevent split brain.
 *
 * When a majority is presumed lost, an operator turns one node into a new cluster with kathikond
 * --force-new-cluster. If the old cluster came back and both clusters accepted requests, clients
 * would split their jobs between the two. A node of the old cluster therefore permanently stops
 * voting and serving as soon as it learns of the new cluster.
 *
 * A false alarm would stop a healthy cluster, so a node trusts only a hello that meets all of these
 * conditions:
 *
 * - The hello comes from a member that this node dialed at the address in its configuration.
 * - The hello's cluster id is derived from this node's cluster id (see base/cluster_id.h).
 *
 * A fenced node reports the new cluster id to nodes of the old cluster that dial it. The fenced
 * node may have been down for a long time, and may have been misled by a node that is no longer a
 * member. Those nodes therefore trust the report only if the fenced node's configuration is at
 * least as new as their own.
 *
 * A fenced node applies its whole log, committed or not, so that stale queries see every job that
 * must be moved to the new cluster. */
#ifndef KTH_NODE_REPLICA_CLUSTER_NODE_FENCE_H
#define KTH_NODE_REPLICA_CLUSTER_NODE_FENCE_H

#include "node/peers/peer_codec.h"

struct replica;

struct node_fence {
    bool is_set;             /* The node is fenced off, for one of the next two reasons. */
    uint64_t by;             /* Id of the cluster that a forced recovery created, or 0. */
    uint64_t diverged_index; /* Log index at which a majority had another state, or 0. */
    uint64_t old_peer; /* Id of the node of the old cluster whose hello is being answered, or 0. */
    uint64_t retry_ms; /* Earliest time to retry writing the identity file. */
    bool persisted;    /* The identity file records the fence. */
    bool active;       /* The node has stopped voting and serving. */
};

/* Restores the fence from the identity file. Both reasons are 0 if the node is not fenced off. */
void node_fence_load(struct replica *r, uint64_t by, uint64_t diverged_index);

/* Fences this node off, because a majority had another state after log entry @index. */
void node_fence_diverged(struct replica *r, uint64_t index);

/* Checks @hello for a forced recovery. Returns true if this node is now fenced off, in which case
 * the caller must reject the hello. */
bool node_fence_on_hello(struct replica *r, const struct peer_hello *hello, struct error *why);

/* Puts the new cluster's id in @hello if the recipient belongs to the old cluster, so that the
 * recipient fences itself off too. */
void node_fence_fill_hello(const struct replica *r, struct peer_hello *hello);

/* Persists the fence and stops serving once the node is fenced off. Call in every event-loop
 * iteration. */
void node_fence_run(struct replica *r);

#endif
