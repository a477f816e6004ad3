/* commit_health.h - Detects a cluster that has a leader but commits nothing.
 *
 * Followers whose disks hang still respond to heartbeats, so the leader stays in office even if it
 * cannot commit. Each node therefore measures how long the commit index has stood still while an
 * entry of the current term is on its own disk. Like disk_health.h, it counts upkeep ticks.
 *
 * The result is only reported. It causes no election, because a new leader would need the same
 * disks. */
#ifndef KTH_NODE_REPLICA_FAILOVER_COMMIT_HEALTH_H
#define KTH_NODE_REPLICA_FAILOVER_COMMIT_HEALTH_H

#include <stdint.h>

struct replica;

struct commit_health {
    uint64_t sampled; /* The commit index at the previous tick. */
    uint64_t wait_ms; /* How long an entry has been waiting at that commit index. */
    bool stalled;
};

void commit_health_tick(struct replica *r); /* Call every UPKEEP_MS. */

#endif
