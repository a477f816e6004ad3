/* lost_tail.h - Detects followers that lost acknowledged entries, and withholds votes from
 * candidates that lack a committed entry. */
#ifndef KTH_NODE_REPLICA_LOG_LOST_TAIL_H
#define KTH_NODE_REPLICA_LOG_LOST_TAIL_H

#include <raft.h>

struct peer;
struct replica;

/* The highest entry that any leader has reported as committed. */
struct known_commit {
    uint64_t index; /* Index of that entry. */
    uint64_t term;  /* A lower bound on the term of that entry. */
    /* Do not vote or become leader before this time. Reset to 0 when a leader reports its commit
     * index. */
    uint64_t wait_ms;
    uint64_t log_ms; /* When a withheld vote was last logged, or 0. */
};

/* If recovery truncated the WAL, starts the period in which this node waits for a leader instead of
 * voting. Call after opening the WAL. */
void lost_tail_start(struct replica *r);
/* Resets the leader's progress for @peer if @result shows that acknowledged entries were lost. Call
 * before libraft receives @result. */
void lost_tail_detect(struct replica *r, struct peer *peer,
                      const struct raft_append_entries_result *result);
void lost_tail_on_append(struct replica *r,
                         const struct raft_append_entries *append); /* Records the commit index. */
/* These functions check the candidate's log and the local log, respectively. They return false if
 * the log may lack a committed entry. */
bool lost_tail_may_vote(struct replica *r, const struct raft_request_vote *request);
bool lost_tail_may_lead(const struct replica *r);

#endif
