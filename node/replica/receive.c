/* receive.c - raft messages of other members on their way into the core. The decoder has checked all
 * that needs no state; what needs it, and what the core gets wrong, is held off here. The letters are
 * those of the list in README.md. */
#include <stdlib.h>

#include "node/replica/replica_internal.h"
#include "raft_fsm/base/assert.h"

static void step_message(struct replica *r, struct raft_message *message)
{
    struct raft_event event = {.type = RAFT_RECEIVE};
    event.receive.message = message;
    (void)driver_step(r, &event);
}

/* Frees entries that the core will not see, and the batch if none is left to own it. */
static void entries_drop(struct raft_append_entries *append, unsigned count)
{
    KTH_ASSERT(count <= append->n_entries);
    void *batch = append->n_entries > 0 ? append->entries[0].batch : NULL;
    append->entries += count;
    append->n_entries -= count;
    if (append->n_entries == 0) raft_free(batch);
}

/* Guard b: all up to our snapshot is committed, so a message that begins below our log is moved up to
 * it; the core would append the old entries at the end of the log. */
static void rebase(struct replica *r, struct raft_append_entries *append)
{
    const struct raft_trail *trail = &r->raft.trail;
    if (append->term < r->raft.current_term || trail->snapshot.index == 0) return;
    if (append->prev_log_index > trail->offset) return;
    if (append->prev_log_index == trail->snapshot.index) return;
    uint64_t below = trail->snapshot.index - append->prev_log_index;
    unsigned count = below < append->n_entries ? (unsigned)below : append->n_entries;
    if (append->n_entries > 0) entries_drop(append, count);
    append->prev_log_index = trail->snapshot.index;
    append->prev_log_term = trail->snapshot.term;
}

/* A batch of its own for entries @first to @first + @count - 1: the core frees what it is given. */
static bool piece_copy(struct raft_entry *entries, unsigned count)
{
    size_t size = 1;
    for (unsigned i = 0; i < count; i++) {
        size += entries[i].buf.len;
    }
    uint8_t *batch = raft_malloc(size);
    if (batch == NULL) return false;
    size_t at = 0;
    for (unsigned i = 0; i < count; i++) {
        if (entries[i].buf.len > 0) memcpy(batch + at, entries[i].buf.base, entries[i].buf.len);
        entries[i].buf.base = batch + at;
        entries[i].batch = batch;
        at += entries[i].buf.len;
    }
    return true;
}

/* Guard c: the core takes the wrong index for a configuration that is not the first new entry of a
 * message, so the message is cut in front of each. */
static void step_in_pieces(struct replica *r, struct raft_message *message)
{
    struct raft_message piece = *message;
    const struct raft_append_entries *append = &message->append_entries;
    void *batch = append->entries[0].batch;
    unsigned first = 0;
    while (first < append->n_entries && replica_is_up(r)) {
        unsigned end = first + 1;
        while (end < append->n_entries && append->entries[end].type != RAFT_CHANGE) {
            end++;
        }
        uint64_t last_term = append->entries[end - 1].term;
        if (!piece_copy(&append->entries[first], end - first)) break;
        piece.append_entries.entries = &append->entries[first];
        piece.append_entries.n_entries = end - first;
        step_message(r, &piece);
        piece.append_entries.prev_log_index += end - first;
        piece.append_entries.prev_log_term = last_term;
        first = end;
    }
    raft_free(batch);
}

static bool has_change_behind_first(const struct raft_append_entries *append)
{
    for (unsigned i = 1; i < append->n_entries; i++) {
        if (append->entries[i].type == RAFT_CHANGE) return true;
    }
    return false;
}

/* What the log has no room for is left out, as if it had not been sent yet. What remains, if only a
 * heartbeat, keeps the leader leading. */
static void take_what_fits(struct replica *r, struct raft_append_entries *append)
{
    uint64_t bytes = 0;
    unsigned fits = 0;
    for (; fits < append->n_entries; fits++) {
        bytes += append->entries[fits].buf.len;
        if (!capacity_for_entries(r, bytes, fits + 1)) break;
    }
    if (fits == append->n_entries) return;
    if (fits == 0) {
        entries_drop(append, append->n_entries);
    } else {
        append->n_entries = fits;
    }
}

/* Once what the leader said before is applied here this node has caught up, and stays so. */
static void note_commit(struct replica *r, const struct raft_append_entries *append)
{
    if (append->term < r->raft.current_term) return;
    if (r->leader_commit != 0 && r->applied_index >= r->leader_commit) r->caught_up = true;
    r->leader_commit = append->leader_commit;
}

static void receive_append(struct replica *r, struct raft_message *message)
{
    struct raft_append_entries *append = &message->append_entries;
    note_commit(r, append);
    lost_tail_on_append(r, append);
    rebase(r, append);
    take_what_fits(r, append);
    r->answer_stale_term = append->term < r->raft.current_term;
    if (r->removed && !r->answer_stale_term) { /* whoever leads has us among the members again */
        r->removed = false;
        r->members_stale = true;
    }
    if (append->n_entries > 0 && has_change_behind_first(append)) {
        step_in_pieces(r, message);
    } else {
        step_message(r, message);
    }
    r->answer_stale_term = false;
}

/* Guard e: the core refuses every vote for as long as it has known a leader; the rule is to refuse
 * only within an election timeout of the leader's last message. */
static void forget_silent_leader(struct replica *r)
{
    if (r->raft.state != RAFT_FOLLOWER || r->raft.follower_state.current_leader.id == 0) return;
    if (r->now.mono_ms - r->raft.election_timer_start < r->options.election_timeout_ms) return;
    r->raft.follower_state.current_leader.id = 0;
}

/* Guard q: the core has none but voters vote. The rule is to vote for whoever asks and has the longer log: who
 * is a voter is for the candidate to say, whose log may make one of a standby that has not heard of it. */
static void step_vote_request(struct replica *r, struct raft_message *message)
{
    const struct raft_configuration *configuration = &r->raft.configuration;
    struct raft_server *self = NULL;
    for (unsigned i = 0; i < configuration->n; i++) {
        if (configuration->servers[i].id == r->options.id) self = &configuration->servers[i];
    }
    forget_silent_leader(r);
    if (self == NULL) {
        step_message(r, message);
        return;
    }
    int role = self->role;
    self->role = lost_tail_may_vote(r, &message->request_vote) ? RAFT_VOTER : RAFT_STANDBY;
    step_message(r, message); /* a request for a vote changes no configuration */
    self->role = role;
}

static void note_capacity(struct replica *r, uint64_t from,
                          const struct raft_append_entries_result *result)
{
    struct peer *peer = replica_peer(r, from);
    if (result->features == 0) return;
    feature_level_receive(peer, result->features);
    peer->capacity_known = true;
    peer->capacity_bytes = (uint64_t)result->capacity * CAPACITY_UNIT;
}

/* The core would append to a log that is full, or lead without what is committed. */
static bool may_win(const struct replica *r)
{
    return capacity_to_lead(r) && lost_tail_may_lead(r);
}

void receive_raft(struct replica *r, const struct peer *from, struct peer_message *received)
{
    struct raft_message *message = &received->raft;
    struct raft_entry *entries = NULL;
    message->server_id = from->id;
    message->server_address = from->address;
    switch (message->type) {
    case RAFT_APPEND_ENTRIES:
        entries = message->append_entries.entries;
        if (replica_is_leader(r) && message->append_entries.term == r->raft.current_term) {
            /* The core would take it and lose its own state. No sound member sends it. */
            replica_log_event(r, 0, "event=two_leaders term=%llu peer=%llu",
                              (unsigned long long)r->raft.current_term,
                              (unsigned long long)from->id);
            peer_message_release(received, true);
            return;
        }
        receive_append(r, message);
        raft_free(entries);
        return;
    case RAFT_APPEND_ENTRIES_RESULT:
        note_capacity(r, from->id, &message->append_entries_result);
        lost_tail_detect(r, replica_peer(r, from->id), &message->append_entries_result);
        step_message(r, message);
        snapshot_send_heard(r, replica_peer(r, from->id),
                            message->append_entries_result.last_log_index);
        return;
    case RAFT_REQUEST_VOTE: step_vote_request(r, message); return;
    case RAFT_TIMEOUT_NOW:
        if (r->raft.state != RAFT_FOLLOWER ||
            r->raft.follower_state.current_leader.id != from->id) {
            return;
        }
        if (!may_win(r)) return;
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        if (r->raft.state != RAFT_CANDIDATE || !may_win(r)) return; /* guard t */
        break;
    case RAFT_INSTALL_SNAPSHOT: return; /* comes in frames of its own; the decoder refuses it */
    }
    step_message(r, message);
}
