/* divergence.h - Detects nodes whose states differ although they have applied the same log index.
 *
 * The cause can be a data directory that was rolled back, faulty memory, or a bug. Once per
 * election timeout, each node sends its applied index and state digest to the voters. Each voter
 * responds with its own digest at that index.
 *
 * Any difference is logged on both sides. A node fences itself off (see node_fence.h) only if a
 * majority of the voters share one digest and its own differs. Without such a majority, all nodes
 * keep serving, so that a bug that affects every node cannot stop the whole cluster.
 *
 * Nothing is repaired automatically, because the fenced node may hold the only copy of some
 * acknowledged jobs. */
#ifndef KTH_NODE_REPLICA_FAILOVER_DIVERGENCE_H
#define KTH_NODE_REPLICA_FAILOVER_DIVERGENCE_H

#include "node/replica/cluster/peer_table.h"

/* A node remembers the digests of this many entries, for peers that lag behind it. */
#define DIVERGENCE_DIGESTS 4096u

struct divergence {
    struct {
        uint64_t index;
        uint64_t digest;
    } recent[DIVERGENCE_DIGESTS]; /* Indexed by the log index, modulo the size. */
    struct peer_digest request;   /* This node's last request. */
    uint64_t request_ms;          /* When the next request is due. */
    uint64_t compared_ms;         /* When a voter last responded, or this node first asked. */
    uint64_t differed_ms;         /* When a digest last differed, or 0. */
    uint64_t log_ms;              /* Earliest time for the next warning. */
};

void divergence_on_applied(struct replica *r); /* Call after each applied entry. */
void divergence_tick(struct replica *r);       /* Sends a request if one is due. */
void divergence_receive(struct replica *r, struct peer *peer, const struct peer_digest *received);

/* Returns true if a recent comparison found a difference. */
bool divergence_is_suspected(const struct replica *r);

#endif
