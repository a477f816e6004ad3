/* replaced_cluster.h - Records a forced recovery in the log, so that the jobs of the old cluster can
 * be merged later. See raft_fsm/state/split.h. */
#ifndef KTH_NODE_REPLICA_CLUSTER_REPLACED_CLUSTER_H
#define KTH_NODE_REPLICA_CLUSTER_REPLACED_CLUSTER_H

#include "node/replica/cluster/members.h"

struct replica;

/* The cluster that a forced recovery of this node replaced. The identity file stores the first two
 * fields. */
struct replaced_cluster {
    uint64_t cluster_id; /* 0 if this node was never recovered by force. */
    uint64_t index;      /* The last log entry that this node inherited from that cluster. */
    /* That cluster's last members. Empty unless this process has applied the forced entry. */
    struct members members;
};

/* Saves the old members if entry @index drops them. Call before a configuration is applied. */
void replaced_cluster_on_change(struct replica *r, uint64_t index);

/* Returns true if the old members have been dropped, and the state has yet to record them. */
bool replaced_cluster_is_pending(const struct replica *r);

/* Proposes the split and the lost members if no command has been applied since the forced recovery.
 * Call when the leader becomes ready, before it proposes anything else. The condition makes a node
 * that crashes before the entry is committed propose it again. */
void replaced_cluster_propose_split(struct replica *r);

#endif
