/* leader_transfer.h - giving the lead away on purpose. */
#ifndef KTH_NODE_REPLICA_CLUSTER_LEADER_TRANSFER_H
#define KTH_NODE_REPLICA_CLUSTER_LEADER_TRANSFER_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/status.h"

struct replica;

struct hand_over {
    void (*done)(void *context, enum kth_status status); /* NULL: none is asked for */
    void *context;
    uint64_t target; /* 0: the one that has the most */
    bool transferring;
    bool finished; /* done() is to be called with: */
    enum kth_status status;
    uint64_t deadline_ms;
};

void hand_over_start(struct replica *r, uint64_t target,
                     void (*done)(void *context, enum kth_status status), void *context);
void hand_over_run(struct replica *r);
bool hand_over_is_on(const struct replica *r);

#endif
