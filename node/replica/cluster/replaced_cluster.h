/* replaced_cluster.h - Records a forced recovery in the log, so that the jobs of the old cluster can
 * be merged later. See raft_fsm/state/split.h. */
#ifndef KTH_NODE_REPLICA_CLUSTER_REPLACED_CLUSTER_H
#define KTH_NODE_REPLICA_CLUSTER_REPLACED_CLUSTER_H

#include <stdint.h>

struct replica;

/* The cluster that a forced recovery of this node replaced. The identity file stores both fields. */
struct replaced_cluster {
    uint64_t cluster_id; /* 0 if this node was never recovered by force. */
    uint64_t index;      /* The last log entry that this node inherited from that cluster. */
};

/* Proposes COMMAND_SPLIT if no command has been applied since the forced recovery. Call when the
 * leader becomes ready, before it proposes anything else. The condition makes a node that crashes
 * before the command is committed propose it again. */
void replaced_cluster_propose_split(struct replica *r);

#endif
