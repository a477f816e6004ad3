#include "tests/support/cluster_check.h"

#include "node/replica/replica_internal.h"
#include "node/storage/wal/wal_internal.h"

/* What must be durable before a message is sent. */
struct promise {
    uint64_t term;
    uint64_t voted_for; /* 0 if the message depends on no vote. */
};

static struct promise promise_of(const struct raft_message *message, uint64_t to)
{
    const struct raft_request_vote *request = &message->request_vote;
    const struct raft_request_vote_result *result = &message->request_vote_result;
    switch (message->type) {
    case RAFT_APPEND_ENTRIES: return (struct promise){message->append_entries.term, 0};
    case RAFT_APPEND_ENTRIES_RESULT:
        return (struct promise){message->append_entries_result.term, 0};
    case RAFT_REQUEST_VOTE:
        if (request->pre_vote) return (struct promise){request->term - 1, 0};
        return (struct promise){request->term, request->candidate_id};
    case RAFT_REQUEST_VOTE_RESULT:
        if (result->pre_vote) break; /* It repeats the candidate's term and promises nothing. */
        return (struct promise){result->term, result->vote_granted ? to : 0};
    case RAFT_TIMEOUT_NOW: return (struct promise){message->timeout_now.term, 0};
    case RAFT_INSTALL_SNAPSHOT: break;
    }
    return (struct promise){0, 0};
}

static void check_promise(struct cluster *cluster, const struct replica *r, struct promise promise)
{
    const struct term_vote *durable = &r->term_vote;
    if (promise.term < durable->term) return; /* The node can never vote in that term again. */
    bool has_vote = promise.voted_for == 0 || promise.voted_for == durable->voted_for;
    if (promise.term == durable->term && has_vote) return;
    cluster_fail(cluster,
                 "I22: node %llu sent a message that depends on term %llu and vote %llu, but its "
                 "disk has term %llu and vote %llu",
                 (unsigned long long)r->options.id, (unsigned long long)promise.term,
                 (unsigned long long)promise.voted_for, (unsigned long long)durable->term,
                 (unsigned long long)durable->voted_for);
}

/* Returns the term of entry @index, or 0 if neither the log nor the snapshot tells it. */
static uint64_t term_at(const struct replica *r, uint64_t index)
{
    const struct wal_item *item = wal_index_find(&r->wal->index, index);
    if (item != NULL) return item->term;
    return index == r->snapshot.index ? r->snapshot.term : 0;
}

static void check_previous(struct cluster *cluster, const struct replica *r,
                           const struct raft_append_entries *append)
{
    uint64_t term = term_at(r, append->prev_log_index);
    if (term == append->prev_log_term) return;
    cluster_fail(cluster,
                 "I22: node %llu sent entries that follow entry %llu of term %llu, but that entry "
                 "has term %llu in its log",
                 (unsigned long long)r->options.id, (unsigned long long)append->prev_log_index,
                 (unsigned long long)append->prev_log_term, (unsigned long long)term);
}

void cluster_check_frame(struct cluster *cluster, const struct replica *r, uint64_t to,
                         struct slice frame)
{
    struct peer_message message;
    struct error err;
    /* The receiver reports a frame that cannot be decoded. */
    if (peer_decode(frame.data, frame.size, r->options.id, &message, &err) != KTH_OK) return;
    if (message.type != PEER_FRAME_RAFT) return;
    check_promise(cluster, r, promise_of(&message.raft, to));
    if (message.raft.type == RAFT_APPEND_ENTRIES) {
        check_previous(cluster, r, &message.raft.append_entries);
    }
    peer_message_release(&message, true);
}

/* Returns the term of the newest entry that the log has handed to the disk, or 0. */
static uint64_t written_term(const struct wal *wal)
{
    uint64_t end = wal->writing ? wal->flight->end : wal->durable;
    for (uint64_t index = wal_last_index(wal); index >= wal_first_index(wal); index--) {
        const struct wal_item *item = wal_index_find(&wal->index, index);
        if (item->pos < end) return item->term;
    }
    return 0;
}

void cluster_check_writes(struct cluster *cluster, const struct replica *r)
{
    if (!r->raft_started || r->raft.current_term == r->term_vote.term) return;
    bool in_snapshot = r->snapshot_task.busy && r->snapshot_task.meta.term > r->term_vote.term;
    if (!in_snapshot && written_term(r->wal) <= r->term_vote.term) return;
    cluster_fail(cluster, "I22: node %llu writes a %s of a later term than its durable term %llu",
                 (unsigned long long)r->options.id, in_snapshot ? "snapshot" : "log entry",
                 (unsigned long long)r->term_vote.term);
}
