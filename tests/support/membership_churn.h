/* membership_churn.h - an operator who changes the members of a cluster in memory at random, one by one, throws
 * data folders away, and sees to it that these nodes are replaced. In peace all nodes become members.
 *
 * It is a careful one: it empties a node only if the voters that are left can go on without it, and
 * changes nothing else while one is empty. Everything else is for the cluster to see to. */
#ifndef KTH_TESTS_SUPPORT_MEMBERSHIP_CHURN_H
#define KTH_TESTS_SUPPORT_MEMBERSHIP_CHURN_H

#include "raft_fsm/command/command.h"
#include "tests/support/cluster_mem.h"

struct keeper {
    struct cluster *cluster;
    struct prng prng;
    struct proposal proposal;
    bool asks;     /* and waits for the answer... */
    uint64_t node; /* ...of that life of a node */
    uint64_t life;
    bool answered;
    bool done; /* as the answer says */
    enum cluster_action action;
    uint64_t emptied; /* it is to be replaced before anything else; 0: none */
    bool asks_itself; /* started to be rebuilt, so that nobody has to ask for it */
    uint64_t changes; /* that were done */
    uint64_t next_ms; /* it does nothing before */
};

void keeper_init(struct keeper *keeper, struct cluster *cluster, uint64_t seed);
void keeper_release(struct keeper *keeper); /* withdraws what is on its way */

/* To be called every few ms of virtual time. */
void keeper_turn(struct keeper *keeper, bool peace);

/* Nothing is left to be done, and all nodes are voters. */
bool keeper_is_done(struct keeper *keeper);

#endif
