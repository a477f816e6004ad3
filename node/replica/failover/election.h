/* election.h - Ranked elections, which replace a lost leader without Raft's random delay.
 *
 * A follower considers its leader lost if the leader's connections have closed and a reconnect has
 * failed, or if the leader has been silent for one election timeout. The follower then forgets the
 * leader and requests pre-votes at once (guard u in ../README.md).
 *
 * Raft prevents split votes with random delays. Here all nodes rank the candidates in the same
 * order instead, by log and then by id, and a node yields to a better candidate.
 *
 * Only the timing changes. Nodes that still hear the leader reject the pre-vote, so false evidence
 * can cost an election but never data. If no leader emerges, libraft's random timer takes over. */
#ifndef KTH_NODE_REPLICA_FAILOVER_ELECTION_H
#define KTH_NODE_REPLICA_FAILOVER_ELECTION_H

#include <raft.h>
#include <stdint.h>

struct replica;

struct election {
    uint64_t term;     /* The term of the lost leader. */
    uint64_t until_ms; /* When the ranked rounds end. */
    uint64_t round_ms; /* When this node next requests pre-votes. */
    uint64_t yield_ms; /* Until this time, this node yields to a better candidate. */
};

/* Returns when election_run() next has work, or UINT64_MAX. */
uint64_t election_due_ms(const struct replica *r);
void election_run(struct replica *r);

/* Returns true if this node may start an election, ranked or not. */
bool election_may_start(const struct replica *r);

/* Returns true if this node can safely become leader. Otherwise libraft would append to a full or
 * stalled log, or lead without all committed entries. */
bool election_may_win(const struct replica *r);

/* These functions return false if libraft must not see the message. */
bool election_on_request(struct replica *r, const struct raft_request_vote *request);
bool election_on_result(const struct replica *r, const struct raft_request_vote_result *result);

#endif
