/* membership.h - new configurations, and when one may be proposed. */
#ifndef KTH_NODE_REPLICA_CLUSTER_MEMBERSHIP_H
#define KTH_NODE_REPLICA_CLUSTER_MEMBERSHIP_H

#include "node/replica/cluster/members.h"
#include "rpc/net/error.h"

struct replica;

struct membership {
    uint64_t barrier_term; /* the last one in which a barrier was submitted */
};

/* True if the leader may propose another configuration now; else @why says what stands against it.
 * @leaving: the node that it would remove; 0: it removes none. */
bool membership_is_free(struct replica *r, uint64_t leaving, struct error *why);
/* Requires: it is free. KTH_ERR_EXISTS, KTH_ERR_TOO_LARGE: see members_encode(). KTH_ERR_NOSPACE. */
enum kth_status membership_submit(struct replica *r, struct members *next);
void membership_promote(struct replica *r);

#endif
