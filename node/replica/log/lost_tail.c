/* lost_tail.c - followers that lost the end of their log.
 *
 * Damage to what was written last cannot be told from a torn write, so the log cuts it off (storage/README.md), and
 * the node comes back without entries that it acknowledged. The leader finds out by its refusals, counts it for
 * nothing any more, and brings it up like a node that it has never met.
 *
 * Until then a job may be on one other node alone, and the vote of the one that lost it could elect a leader
 * without the job. So nobody votes for a log that lacks what a leader has called committed, nor leads with one; and
 * a node that cut something off gives the others a moment to find a leader who tells it. What a leader said is
 * kept in memory alone: after a power cut of all nodes the best of their logs wins. */
#include "node/replica/replica_internal.h"
#include "raft_fsm/base/assert.h"

#define WAIT_TIMEOUTS 4u /* of an election: the others have found a leader by then, if they can */

/* Of libraft, in src/progress.c. Makes the leader's notes on all servers anew for @configuration, and keeps those on the
 * servers that r->configuration has too. It is in no header, and the library is linked statically at one version. */
int progressRebuildArray(struct raft *r, const struct raft_configuration *configuration);

/* Forgets what the core knows of @server, as if it were new: this lowers its match index, for which the core has
 * no event. False: no memory; then nothing has changed. */
static bool progress_forget(struct raft *raft, struct raft_server *server)
{
    struct raft_server servers[MEMBERS_MAX];
    struct raft_configuration configuration = raft->configuration;
    uint64_t id = server->id;
    KTH_ASSERT(configuration.n <= MEMBERS_MAX);
    memcpy(servers, configuration.servers, configuration.n * sizeof(servers[0]));
    configuration.servers = servers;
    server->id = 0; /* for a moment it is in the new configuration alone */
    int rv = progressRebuildArray(raft, &configuration);
    server->id = id;
    return rv == 0;
}

void lost_tail_detect(struct replica *r, struct peer *peer,
                      const struct raft_append_entries_result *result)
{
    struct raft *raft = &r->raft;
    raft_index match = 0;
    bool refused = result->term == raft->current_term && result->rejected > 0;
    if (!replica_is_leader(r) || !refused) return;
    /* Messages keep their order (net.h), so this refusal is later than what it had acknowledged. */
    if (raft_match_index(raft, peer->id, &match) != 0 || result->last_log_index >= match) return;
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        struct raft_server *server = &raft->configuration.servers[i];
        if (server->id != peer->id) continue;
        if (!progress_forget(raft, server)) return; /* it will refuse again */
    }
    peer->reached_index = result->last_log_index;
    log_retention_note_progress(r, peer);
    replica_log_event(
        r, 1,
        "event=log_end_lost peer=%llu acknowledged=%llu has=%llu text=\"that node's disk lost "
        "what it had synced: it gets it again from here; have a look at the disk\"",
        (unsigned long long)peer->id, (unsigned long long)match,
        (unsigned long long)result->last_log_index);
}

/* ---- What is committed ---- */

void lost_tail_start(struct replica *r)
{
    if (!wal_was_cut(r->wal)) return;
    r->told.wait_ms = r->now.mono_ms + (uint64_t)WAIT_TIMEOUTS * r->options.election_timeout_ms;
}

void lost_tail_on_append(struct replica *r, const struct raft_append_entries *append)
{
    struct known_commit *told = &r->told;
    if (append->term < r->raft.current_term) return;
    told->wait_ms = 0;
    if (append->leader_commit > told->index) told->index = append->leader_commit;
    /* The terms of a log never fall. */
    bool committed = append->prev_log_index <= append->leader_commit;
    if (committed && append->prev_log_term > told->term) told->term = append->prev_log_term;
}

bool lost_tail_may_vote(struct replica *r, const struct raft_request_vote *request)
{
    struct known_commit *told = &r->told;
    if (r->now.mono_ms < told->wait_ms) return false;
    if (request->last_log_index >= told->index && request->last_log_term >= told->term) return true;
    bool noted = told->note_ms != 0 && r->now.mono_ms - told->note_ms < NOTE_AGAIN_MS;
    if (raft_last_index(&r->raft) < told->index && replica_leader_id(r) == 0 && !noted) {
        told->note_ms = r->now.mono_ms;
        replica_log_event(
            r, 1,
            "event=vote_withheld peer=%llu committed=%llu text=\"neither that node nor this "
            "one has all that was acknowledged: start the one that has it\"",
            (unsigned long long)request->candidate_id, (unsigned long long)told->index);
    }
    return false;
}

bool lost_tail_may_lead(const struct replica *r)
{
    return r->now.mono_ms >= r->told.wait_ms && r->raft.last_stored >= r->told.index;
}
