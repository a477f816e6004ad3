/* admin_requests.h - what operators ask of the cluster itself, one thing at a time. */
#ifndef KTH_NODE_REPLICA_CLUSTER_ADMIN_REQUESTS_H
#define KTH_NODE_REPLICA_CLUSTER_ADMIN_REQUESTS_H

#include "node/replica/cluster/members.h"
#include "node/replica/log/proposal_list.h"

struct replica;

/* What was asked for, and is not done yet. */
struct admin_request {
    uint8_t action; /* enum cluster_action; 0: nothing */
    uint64_t id;
    uint64_t index;                           /* of the last entry applied when it was asked for */
    char address[KTH_MEMBER_ADDRESS_MAX + 1]; /* of a node to add; empty: none */
    bool changed;                             /* something was done for it */
    struct error why;                         /* it is not done yet */
    uint64_t deadline_ms;
    uint64_t progress; /* of a snapshot, when the client was last told that it is under way */
    struct proposal_list asker; /* one, or none if it has gone */
};

struct admin_requests {
    struct admin_request now;
    struct proposal_list asked;     /* not looked at yet */
    uint64_t standbys[MEMBERS_MAX]; /* taken out to be rebuilt, and to stay so; 0: none */
    uint64_t rebuilt_last;          /* of the nodes that ask for it: whose turn was last */
};

void admin_requests_run(struct replica *r);
void admin_requests_answer_all(struct replica *r, enum kth_status status);
void admin_requests_forget_all(struct replica *r); /* answers nobody */
/* A node said hello that cannot be taken, which may be the one that is being added. */
void admin_requests_refused(struct replica *r, uint64_t from, const struct error *why);

#endif
