/* disk_space.h - Makes the eviction of completed jobs follow the free disk space.
 *
 * Other data may share a node's disk, so the configured limits do not say what fits. Each node
 * estimates how large the state and the payloads can become, and reports that to the leader. The
 * leader replicates what a majority can hold, and the state machine evicts completed jobs as it
 * does near the configured limits. A cluster with plenty of space replicates nothing. */
#ifndef KTH_NODE_REPLICA_LOG_DISK_SPACE_H
#define KTH_NODE_REPLICA_LOG_DISK_SPACE_H

#include "raft_fsm/command/types/state_max_command.h"

struct replica;

struct disk_estimate {
    struct disk_space space;
    uint64_t snapshot_index;
    uint64_t snapshot_state_bytes; /* The state size when that snapshot became the newest one. */
    uint64_t retry_ms;             /* Leader only: earliest time for the next proposal. */
};

/* Updates this node's estimate and, on the leader, proposes the cluster's. Call periodically. */
void disk_space_update(struct replica *r);

/* Returns true if the disk needs the space that a new snapshot would free. */
bool disk_space_wants_snapshot(const struct replica *r);

/* Returns true if two estimates differ by enough to be worth a message. */
bool disk_space_differs(const struct disk_space *a, const struct disk_space *b);

#endif
