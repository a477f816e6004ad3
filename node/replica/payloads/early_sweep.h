/* early_sweep.h - Frees obsolete payloads on a follower that has no space for the leader's snapshot.
 *
 * After a transfer has found the disk full, the follower uses the next transfer only to free the
 * payloads that the leader's snapshot omits. The follower's older snapshot and state still refer to
 * those payloads. This file remembers that, so that the node does not mistake the gaps for damage.
 * README.md explains why no job is lost. */
#ifndef KTH_NODE_REPLICA_PAYLOADS_EARLY_SWEEP_H
#define KTH_NODE_REPLICA_PAYLOADS_EARLY_SWEEP_H

#include "node/interfaces/disk.h"

struct replica;

struct early_sweep {
    uint64_t cluster_id;
    uint64_t index; /* The newest snapshot by which the node has swept early, or 0. */
};

/* Call before the node frees the payloads that the leader's snapshot at @index omits. */
void early_sweep_begin(struct replica *r, uint64_t index);

/* Returns true if the snapshot or the state at @index may refer to payloads that were freed early. */
bool early_sweep_affects(const struct replica *r, uint64_t index);

/* Writes @sweep to the data directory. The function blocks, so call it on a pool thread. */
enum kth_status early_sweep_save(struct disk *disk, struct early_sweep sweep, struct error *err);

/* Reads what early_sweep_save() wrote in this cluster. The function blocks, so call it only at
 * startup. */
enum kth_status early_sweep_recover(struct replica *r, struct error *err);

#endif
