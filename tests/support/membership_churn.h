/* membership_churn.h - A simulated operator who makes random membership changes to an in-memory
 * cluster, one at a time, and wipes and replaces nodes. When the faults end, every node becomes
 * a member.
 *
 * The operator wipes a node only if the remaining voters form a majority, and changes nothing
 * else until that node is replaced. All other safety checks are left to the cluster. */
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
void keeper_release(struct keeper *keeper); /* Cancels any request in flight. */

/* To be called every few ms of virtual time. */
void keeper_turn(struct keeper *keeper, bool peace);

/* Nothing is left to be done, and all nodes are voters. */
bool keeper_is_done(struct keeper *keeper);

#endif
