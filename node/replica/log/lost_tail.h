/* lost_tail.h - followers that lost the end of their log, and what their vote may not do. */
#ifndef KTH_NODE_REPLICA_LOG_LOST_TAIL_H
#define KTH_NODE_REPLICA_LOG_LOST_TAIL_H

#include <raft.h>

struct peer;
struct replica;

/* What leaders have called committed. */
struct known_commit {
    uint64_t index;   /* the last such entry */
    uint64_t term;    /* it has this one, or a later one */
    uint64_t wait_ms; /* until then this node waits for a leader to tell it; 0: it does not */
    uint64_t note_ms; /* when a vote was last withheld, and noted; 0: never */
};

void lost_tail_start(struct replica *r); /* the log is open */
/* A leader hears @result, which the core has not seen yet: has that follower lost what it acknowledged? */
void lost_tail_detect(struct replica *r, struct peer *peer,
                      const struct raft_append_entries_result *result);
void lost_tail_on_append(struct replica *r,
                         const struct raft_append_entries *append); /* of a leader */
/* False: that log, or ours, lacks what is committed, or may. */
bool lost_tail_may_vote(struct replica *r, const struct raft_request_vote *request);
bool lost_tail_may_lead(const struct replica *r);

#endif
