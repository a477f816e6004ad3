/* lost_tail.h - followers that lost the end of their log, and what their vote may not do. */
#ifndef KTH_NODE_REPLICA_LOG_LOST_TAIL_H
#define KTH_NODE_REPLICA_LOG_LOST_TAIL_H

#include <raft.h>

struct peer;
struct replica;

/* What leaders have called committed. */
struct told {
    uint64_t index;   /* the last such entry */
    uint64_t term;    /* it has this one, or a later one */
    uint64_t wait_ms; /* until then this node waits for a leader to tell it; 0: it does not */
    uint64_t note_ms; /* when a vote was last withheld, and noted; 0: never */
};

void losses_start(struct replica *r); /* the log is open */
/* A leader hears @result, which the core has not seen yet: has that follower lost what it acknowledged? */
void losses_find(struct replica *r, struct peer *peer,
                 const struct raft_append_entries_result *result);
void losses_hear(struct replica *r, const struct raft_append_entries *append); /* of a leader */
/* False: that log, or ours, lacks what is committed, or may. */
bool losses_may_vote(struct replica *r, const struct raft_request_vote *request);
bool losses_may_lead(const struct replica *r);

#endif
