/* payload_limit.h - The cluster-wide limit on the total size of payloads, and the disk space that a
 * node with payloads keeps free.
 *
 * The nodes agree on the limit as they do on the memory limit (see log/memory_limit.c). It starts at
 * 0, so the cluster stores no payloads until every voter has reported a higher limit. */
#ifndef KTH_NODE_REPLICA_PAYLOADS_PAYLOAD_LIMIT_H
#define KTH_NODE_REPLICA_PAYLOADS_PAYLOAD_LIMIT_H

#include <stdint.h>

#include "raft_fsm/command/types/state_max_command.h"

struct peer;
struct peer_capacity;
struct replica;

struct payload_limit {
    uint64_t sent_term;           /* Term in which this node last reported its limit. */
    uint64_t sent_ms;             /* Time of that report. */
    struct disk_space sent_space; /* The estimate in that report. See log/disk_space.h. */
    uint64_t retry_ms;            /* Leader only: earliest time for the next proposal. */
    bool is_near_limit;           /* Leader only: the warning about the limit has been logged. */
    /* This node stores payloads, and its disk has too little free space for new jobs. */
    bool is_disk_short;
    bool lacks_headroom; /* The space is too little even for the jobs that running jobs enqueue. */
};

/* Checks the free disk space. Reports this node's limit to the leader or, on the leader, proposes
 * the cluster-wide limit. Call periodically. */
void payload_limit_update(struct replica *r);
void payload_limit_receive(struct peer *peer, const struct peer_capacity *capacity);

/* Returns the disk space to keep for the log of the workers that finish jobs. It never exceeds
 * @payload_bytes, so a few payloads do not block a small disk. */
uint64_t payload_limit_log_margin(const struct replica *r, uint64_t payload_bytes);

#endif
