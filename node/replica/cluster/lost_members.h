/* lost_members.h - Keeps the members that a forced recovery dropped from forming a second cluster.
 *
 * Reinstalled machines have their old settings and no data, so they would bootstrap. An empty node
 * does not bootstrap while a cluster lists it (see ../startup/bootstrap.h). The replicated state
 * therefore records the lost members, and every node probes their addresses with a hello that lists
 * the recipient under PEER_INSTANCE_LOST. The old instance id would not do, because it marks the
 * sender as a node of the old cluster (see node_fence.c).
 *
 * A lost member is not a peer. Its hellos are rejected like those of any unknown node, so each probe
 * ends after one exchange. The leader forgets a lost member when an operator removes it, or when a
 * member takes its id or address. */
#ifndef KTH_NODE_REPLICA_CLUSTER_LOST_MEMBERS_H
#define KTH_NODE_REPLICA_CLUSTER_LOST_MEMBERS_H

#include "node/peers/peer_codec.h"
#include "raft_fsm/fsm.h"

struct replica;

struct lost_probe {
    uint64_t id;
    uint64_t cluster_id; /* From the last reply, or 0. */
    uint64_t reply_ms;
};

struct lost_probes {
    uint32_t count;
    struct lost_probe at[FSM_LOST_MEMBERS_MAX];
};

/* Proposes to record member @id as lost at @address, or to forget the member if @address is "". */
void lost_members_propose(struct replica *r, uint64_t id, const char *address);

bool lost_members_contain(const struct replica *r, uint64_t id);

/* Starts and ends the probes. The leader also forgets members. Call periodically. */
void lost_members_update(struct replica *r);

/* Marks @hello as a probe if its recipient is a lost member. */
void lost_members_fill_hello(struct replica *r, struct peer_hello *hello);

/* Records the sender's cluster if @hello is the reply to a probe. */
void lost_members_on_hello(struct replica *r, const struct peer_hello *hello);

#endif
