/* bootstrap.h - The protocol by which the initial members form a cluster exactly once.
 *
 * Each node's settings list the initial members, and the member with the lowest id is the founder.
 * Every node announces a state in its hellos: NEW, FOUNDING, or FULL (a full member). A node whose
 * data directory has no identity is NEW. It does not run Raft and only exchanges hellos.
 *
 * - The founder waits until all other members have announced NEW since the founder last started.
 *   The founder then generates a cluster id, stores it with the first log entry, and announces
 *   FOUNDING.
 * - The other members adopt that cluster id, store the same first entry, and announce FULL.
 * - Once all of them have announced FULL, the founder announces FULL too, and Raft starts. Every
 *   initial member's identity is therefore on disk before the first vote.
 *
 * A node whose data directory was wiped is NEW while the other members are FULL. No member
 * announces FOUNDING again, so the node never starts Raft and cannot vote twice in one term. It
 * waits for the leader to rebuild it (see ../cluster/rebuild.h).
 *
 * All initial members may be wiped while nodes that were added later keep the cluster running. A
 * NEW node therefore listens for a moment before it takes part in a bootstrap. If a cluster lists the
 * node, the node stores that fact and never bootstraps. Restored nodes are exempt, because the
 * operator has asked for a new cluster.
 *
 * A node that is being added to a running cluster is also NEW. When a member reports that the
 * configuration lists the node's instance id, the node joins with an empty log, which the leader
 * fills.
 *
 * This module does no I/O. The caller reports the hellos that arrive and the writes that complete,
 * and the module returns the next action. */
#ifndef KTH_NODE_REPLICA_STARTUP_BOOTSTRAP_H
#define KTH_NODE_REPLICA_STARTUP_BOOTSTRAP_H

#include <stdint.h>

#include "node/peers/peer_codec.h"
#include "node/replica/replica.h"

enum bootstrap_state {
    BOOTSTRAP_NEW, /* The data directory has no identity. */
    /* The identity and the first entry are durable on this node, but maybe not on all members. */
    BOOTSTRAP_WAITING,
    BOOTSTRAP_DONE, /* Raft may run. */
};

enum bootstrap_action {
    BOOTSTRAP_NOTHING,
    BOOTSTRAP_CREATE,   /* Generate and store a cluster id, then call bootstrap_stored(). */
    BOOTSTRAP_JOIN,     /* Store bootstrap_cluster_id(), then call bootstrap_stored(). */
    BOOTSTRAP_COMPLETE, /* Record that bootstrap is over, then call bootstrap_completed(). */
    /* Store the id of the cluster that added this node, then call bootstrap_entered(). */
    BOOTSTRAP_ENTER,
    BOOTSTRAP_WIPED, /* Warn that this data directory is empty while the cluster has data. */
};

struct bootstrap_member {
    uint64_t id;
    bool heard; /* A hello has arrived. The fields below come from the last one. */
    uint8_t membership;
    uint64_t cluster_id;
};

struct bootstrap {
    uint64_t self;
    uint64_t cluster_id; /* 0 in state BOOTSTRAP_NEW. */
    bool emptied;        /* A running cluster lists this node with a different instance id. */
    bool listening;      /* Such a cluster may not have connected yet. The caller sets this. */
    bool restored;       /* The data directory holds a restored backup. The caller sets this. */
    uint64_t invited;    /* Id of the running cluster that added this new node, or 0. */
    enum bootstrap_state state;
    uint32_t count;
    struct bootstrap_member members[REPLICA_MEMBERS_MAX]; /* Sorted by id. Includes this node. */
};

/* Initializes the protocol. @ids lists all initial members in ascending order, including @self. If
 * @count is 0, the node waits to be added to a running cluster. */
void bootstrap_init(struct bootstrap *bootstrap, uint64_t self, const uint64_t *ids,
                    uint32_t count);

/* Records that the identity with @cluster_id and the first log entry are durable. */
void bootstrap_stored(struct bootstrap *bootstrap, uint64_t cluster_id);
void bootstrap_completed(struct bootstrap *bootstrap);

/* Records that a member of cluster @cluster_id lists this node as a member. */
void bootstrap_invited(struct bootstrap *bootstrap, uint64_t cluster_id);

/* Records that a member lists this node with a different instance id. */
void bootstrap_wiped(struct bootstrap *bootstrap);

/* Records that the data directory now belongs to the existing cluster @cluster_id. */
void bootstrap_entered(struct bootstrap *bootstrap, uint64_t cluster_id);

/* Records a hello from member @id. */
void bootstrap_hello(struct bootstrap *bootstrap, uint64_t id, uint8_t membership,
                     uint64_t cluster_id);

/* Records that a member sent a Raft message, which proves that bootstrap is over. */
void bootstrap_raft_seen(struct bootstrap *bootstrap);

/* Returns the next action. The result stays the same until another input is recorded. */
enum bootstrap_action bootstrap_next(const struct bootstrap *bootstrap);

/* Returns the founder's cluster id, for BOOTSTRAP_JOIN. */
uint64_t bootstrap_cluster_id(const struct bootstrap *bootstrap);

/* Returns the enum peer_membership value that this node announces in its hellos. */
uint8_t bootstrap_membership(const struct bootstrap *bootstrap);

#endif
