/* leader_transfer.h - Transfers leadership to another voter. */
#ifndef KTH_NODE_REPLICA_CLUSTER_LEADER_TRANSFER_H
#define KTH_NODE_REPLICA_CLUSTER_LEADER_TRANSFER_H

#include <stdint.h>

#include "raft_fsm/base/status.h"

struct replica;

struct leader_transfer {
    void (*done)(void *context, enum kth_status status); /* NULL if there is no transfer. */
    void *context;
    uint64_t target; /* Node id, or 0 for the best successor (see voters.c). */
    bool transferring;
    bool finished; /* The status is final, and done() has yet to be called. */
    enum kth_status status;
    uint64_t deadline_ms;
};

void leader_transfer_start(struct replica *r, uint64_t target,
                           void (*done)(void *context, enum kth_status status), void *context);
void leader_transfer_run(struct replica *r);
/* Asks the target to start an election now. Returns false if the target lacks part of the log. */
bool leader_transfer_now(struct replica *r);
bool leader_transfer_is_active(const struct replica *r);

#endif
