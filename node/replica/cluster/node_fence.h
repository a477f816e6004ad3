/* node_fence.h - a node that was left behind: most voters of its cluster were taken for lost, and another node was made a
 * cluster of its own (kathikond --force-new-cluster). If both served, a client would hand its jobs now to the one and now to
 * the other. So whoever is left of the old one neither votes nor serves from the first moment that it hears of it, for ever.
 *
 * To believe that wrongly would stop a sound cluster. A node believes it of a member whom it has called, at the address that
 * its configuration has, that answers with the instance which stands there, and whose cluster was forced out of its own,
 * as the ids tell (base/cluster_id.h). What such a node says goes on to old peers that call it. It may have been away
 * for long, and take a node for a member that is none any more: so they believe it if it knows their members.
 *
 * What its log holds is applied to the end, agreed on or not, so that stale queries see all that has to be brought over. */
#ifndef KTH_NODE_REPLICA_CLUSTER_NODE_FENCE_H
#define KTH_NODE_REPLICA_CLUSTER_NODE_FENCE_H

#include "node/peers/peer_codec.h"

struct replica;

struct node_fence {
    uint64_t by;       /* the cluster that was forced; 0: none, and the rest is of no meaning */
    uint64_t asker;    /* an old peer whose hello is answered next; 0: it is none */
    uint64_t again_ms; /* the folder is not told before; see kept */
    bool kept;         /* the identity of the folder says so */
    bool entered;      /* this node has stopped to take part */
};

/* What the folder says: @by as in the identity. */
void node_fence_load(struct replica *r, uint64_t by);

/* True: the hello is refused, since this node is left behind, or hears so just now. */
bool node_fence_on_hello(struct replica *r, const struct peer_hello *hello, struct error *why);

/* Old peers learn of it by our answer to their hello. */
void node_fence_fill_hello(const struct replica *r, struct peer_hello *hello);

/* In each turn: does what follows from it. */
void node_fence_run(struct replica *r);

#endif
