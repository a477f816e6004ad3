/* admin_requests.c - Runs cluster administration requests (QUERY_CHANGE) on the leader, one at a
 * time.
 *
 * Each event-loop iteration derives the next step from the current state of the cluster. Requests
 * are therefore idempotent. If a client retries a request, at this leader or the next, the leader
 * resumes the work or finds that it is already done. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/replica/replica_internal.h"
#include "raft_fsm/command/result.h"

#define CHANGE_MS    15000u /* Time limit for a whole request. The clients' timeout is longer. */
#define STALLED_MS   500u   /* Interval between checks of a stalled snapshot. */
#define MESSAGE_SIZE 256u

/* ---- Responses ---- */

/* Completes @proposal with the result in r->results. */
static void respond_with_result(struct replica *r, struct proposal *proposal)
{
    proposal_forget_query(proposal);
    proposal->done(proposal, KTH_OK, buffer_slice(&r->results));
}

static void respond(struct replica *r, struct proposal *proposal, enum kth_status status,
                    const char *text)
{
    buffer_clear(&r->results);
    if (status == KTH_OK) {
        change_result_encode(&r->results, r->admin.current.changed ? CHANGE_MADE : CHANGE_NONE);
    } else {
        result_encode_status(&r->results, QUERY_CHANGE, status, text);
    }
    respond_with_result(r, proposal);
}

/* Ends the current request and responds to the clients that are still waiting. */
static void finish(struct replica *r, enum kth_status status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
static void finish(struct replica *r, enum kth_status status, const char *format, ...)
{
    char text[MESSAGE_SIZE];
    va_list list;
    va_start(list, format);
    (void)vsnprintf(text, sizeof(text), format, list);
    va_end(list);
    bool had_candidate = r->admin.current.address[0] != '\0';
    r->admin.current.action = 0;
    r->admin.current.address[0] = '\0';
    r->snapshot_task.wanted = false;
    if (had_candidate) {
        peer_table_update(r); /* Disconnect from the node if it did not become a member. */
    }
    struct proposal *client;
    while ((client = proposal_list_take(&r->admin.current.clients)) != NULL) {
        respond(r, client, status, text);
    }
}

/* Returns true if the log has a change to the current request's member, either for this request or
 * for an earlier one that is not committed yet. Abandoning the request does not undo that change. */
static bool is_in_log(const struct replica *r)
{
    const struct admin_request *change = &r->admin.current;
    uint8_t action = change->action;
    if (action == 0 || action == CLUSTER_TRANSFER || action == CLUSTER_SNAPSHOT) return false;
    const struct member *latest = members_find_const(&r->members, change->id);
    const struct member *committed = members_find_const(&r->committed, change->id);
    if (change->changed || (latest == NULL) != (committed == NULL)) return true;
    return latest != NULL &&
           (latest->permanent != committed->permanent || latest->voter != committed->voter ||
            latest->instance != committed->instance);
}

static void fail_list(struct proposal_list *list, enum kth_status status)
{
    struct proposal *proposal;
    while ((proposal = proposal_list_take(list)) != NULL) {
        proposal_forget_query(proposal);
        proposal->done(proposal, status, slice_of(NULL, 0));
    }
}

void admin_requests_fail_all(struct replica *r, enum kth_status status)
{
    enum kth_status outcome = is_in_log(r) ? KTH_ERR_UNKNOWN : status;
    r->admin.current.action = 0;
    if (r->admin.current.address[0] != '\0') {
        r->admin.current.address[0] = '\0';
        peer_table_update(r);
    }
    fail_list(&r->admin.current.clients, outcome);
    fail_list(&r->admin.queued, status);
}

static void forget(struct proposal_list *list)
{
    struct proposal *proposal;
    while ((proposal = proposal_list_take(list)) != NULL) {
        proposal_forget_query(proposal);
    }
}

void admin_requests_forget_all(struct replica *r)
{
    forget(&r->admin.current.clients);
    forget(&r->admin.queued);
}

/* ---- Leadership transfer ---- */

static void on_transferred(void *context, enum kth_status status)
{
    struct replica *r = context;
    uint64_t leader = replica_leader_id(r);
    unsigned long long id = r->admin.current.id;
    if (r->admin.current.action != CLUSTER_TRANSFER) return;
    if (status == KTH_OK && (id == 0 || leader == id)) {
        r->admin.current.changed = true;
        finish(r, KTH_OK, "done");
    } else if (status == KTH_OK) {
        finish(r, KTH_ERR_STATE, "node %llu became the leader instead of node %llu: try again",
               (unsigned long long)leader, id);
    } else if (status == KTH_ERR_UNKNOWN) {
        finish(r, status,
               "the leader asked another node to take over, but no node did within %u ms; the "
               "leader may still change",
               r->options.election_timeout_ms);
    } else {
        finish(r, KTH_ERR_TIMEOUT,
               "node %llu did not become the leader within %u ms: node %llu is still the leader; "
               "check the target node with kathikon cluster status, then try again",
               id, r->options.election_timeout_ms, (unsigned long long)r->options.id);
    }
}

static void transfer(struct replica *r)
{
    uint64_t id = r->admin.current.id;
    const struct member *member = members_find_const(&r->members, id);
    if (r->leader_transfer.done == on_transferred) {
        return; /* The transfer is already in progress. */
    }
    if (r->leader_transfer.done != NULL) {
        finish(r, KTH_ERR_SHUTDOWN,
               "the leader is shutting down: try again when another node has become the leader");
    } else if (id == r->options.id) {
        finish(r, KTH_OK, "the node is already the leader");
    } else if (id != 0 && member == NULL) {
        finish(r, KTH_ERR_NOT_FOUND, "node %llu is not a member of the cluster",
               (unsigned long long)id);
    } else if (id != 0 && !member->voter) {
        finish(r, KTH_ERR_STATE,
               "node %llu is not a voter, so it cannot become the leader: make it a voter with "
               "kathikon cluster role",
               (unsigned long long)id);
    } else if (r->peer_count == 0) {
        finish(r, KTH_ERR_STATE,
               "there is no other node to transfer leadership to: this node is the cluster's only "
               "member");
    } else {
        leader_transfer_start(r, id, on_transferred, r);
    }
}

/* ---- Membership changes ---- */

/* Records the @status of proposing a configuration, and ends the request if a retry cannot help. */
static void handle_submission(struct replica *r, enum kth_status status)
{
    if (status == KTH_OK) {
        r->admin.current.changed = true;
    } else if (status == KTH_ERR_EXISTS) {
        finish(r, status,
               "another member already has the address %s; check the address, and compare it with "
               "kathikon cluster status",
               r->admin.current.address);
    } else if (status == KTH_ERR_TOO_LARGE) {
        finish(r, status,
               "the combined length of all member addresses is too large: use shorter addresses");
    } /* After any other error, the next iteration retries. */
}

static void on_stepped_down(void *context, enum kth_status status)
{
    struct replica *r = context;
    /* If the transfer succeeded, the client is redirected to the new leader, which changes this
     * node. */
    if (r->admin.current.action == 0 || status == KTH_OK) return;
    finish(r, KTH_ERR_TIMEOUT,
           "node %llu must give up leadership before this change, but no other node took over "
           "within %u ms: try again",
           (unsigned long long)r->options.id, r->options.election_timeout_ms);
}

/* Takes the next step toward removing the member. Returns true once the removal is committed. */
static bool remove_member(struct replica *r)
{
    struct admin_request *change = &r->admin.current;
    const struct member *member = members_find_const(&r->members, change->id);
    if (member == NULL) {
        bool is_lost = lost_members_contain(r, change->id); /* lost_members_update() forgets it. */
        if (is_lost) change->changed = true;
        return !is_lost && !replaced_cluster_is_pending(r) &&
               libraft_configuration_is_committed(&r->raft);
    }
    if (member->voter && members_voters(&r->members) == 1) {
        finish(r, KTH_ERR_STATE,
               "node %llu is the only voter, and a cluster needs at least one: add another voter "
               "first",
               (unsigned long long)change->id);
    } else if (change->id == r->options.id) {
        if (r->leader_transfer.done == NULL) leader_transfer_start(r, 0, on_stepped_down, r);
    } else if (membership_can_change(r, change->id, &change->why)) {
        struct members next = r->members;
        members_remove(&next, change->id);
        handle_submission(r, membership_submit(r, &next));
    }
    return false;
}

/* Returns the peer that is being added, or NULL if it has not connected and sent a valid hello. */
static const struct peer *connected_candidate(struct replica *r)
{
    struct admin_request *change = &r->admin.current;
    const struct peer *peer = replica_peer(r, change->id);
    if (!r->has_port) {
        finish(r, KTH_ERR_REFUSED,
               "node %llu has no peer port, so other nodes cannot connect to it: restart it with "
               "listen_peer = HOST:PORT",
               (unsigned long long)r->options.id);
        return NULL;
    }
    if (peer != NULL && peer->heard && peer_is_connected(r, peer->id)) {
        return peer;
    }
    if (change->why.status == KTH_OK) {
        (void)error_set(&change->why, KTH_ERR_TIMEOUT,
                        "node %llu does not respond at %s: start the node at that address with the "
                        "setting join = yes",
                        (unsigned long long)change->id, change->address);
    }
    return NULL;
}

static void add_member(struct replica *r)
{
    struct admin_request *change = &r->admin.current;
    const struct peer *peer = connected_candidate(r);
    if (peer == NULL) return;
    if (r->members.count == REPLICA_MEMBERS_MAX) {
        finish(r, KTH_ERR_LIMIT,
               "the cluster already has the maximum of %u members: remove a member before you add "
               "another",
               REPLICA_MEMBERS_MAX);
    } else if (membership_can_change(r, 0, &change->why)) {
        struct members next = r->members;
        struct member member = {.id = change->id,
                                .instance = peer->heard_instance,
                                .permanent = change->action == CLUSTER_ADD_STANDBY};
        memcpy(member.address, change->address, sizeof(member.address));
        /* A single node takes its address from its settings (see peer_table.c). */
        if (next.count == 1) memcpy(next.at[0].address, r->own_address, sizeof(r->own_address));
        members_add(&next, &member);
        handle_submission(r, membership_submit(r, &next));
    }
}

static void add(struct replica *r)
{
    struct admin_request *change = &r->admin.current;
    const struct member *member = members_find_const(&r->members, change->id);
    if (member == NULL) {
        add_member(r);
    } else if (strcmp(member->address, change->address) != 0) {
        finish(
            r, KTH_ERR_EXISTS,
            "node %llu is already a member, at %s: to add a different node, use an unused node id",
            (unsigned long long)change->id, member->address);
    } else if (libraft_configuration_is_committed(&r->raft)) {
        finish(r, KTH_OK, "done");
    }
}

/* Handles a request to replace the leader, which normally lets another leader move it. The only voter
 * cannot test a new address, so it accepts only the address in its own settings. */
static void replace_self(struct replica *r, const struct member *self)
{
    struct admin_request *change = &r->admin.current;
    if (strcmp(self->address, change->address) == 0) {
        finish(r, KTH_OK, "done");
    } else if (members_voters(&r->members) > 1) {
        if (r->leader_transfer.done == NULL) leader_transfer_start(r, 0, on_stepped_down, r);
    } else if (strcmp(r->configured_address, change->address) != 0) {
        finish(r, KTH_ERR_STATE,
               "node %llu is the only voter. To correct its address, first restart it with that "
               "address in the members setting. To move to another machine, add that machine "
               "under a new id",
               (unsigned long long)self->id);
    } else if (membership_can_change(r, 0, &change->why)) {
        struct members next = r->members;
        memcpy(members_find(&next, self->id)->address, change->address, sizeof(change->address));
        memcpy(r->own_address, change->address, sizeof(change->address));
        handle_submission(r, membership_submit(r, &next));
    }
}

/* Rebuilds the member once its new process has connected. Adds a node that is not a member. */
static void replace(struct replica *r)
{
    struct admin_request *change = &r->admin.current;
    const struct member *member = members_find_const(&r->members, change->id);
    if (change->address[0] == '\0') {
        finish(r, KTH_ERR_NOT_FOUND,
               "node %llu is not a member: to add it, give its peer address (HOST:PORT) as well",
               (unsigned long long)change->id);
        return;
    }
    if (member == NULL) {
        add_member(r);
        return;
    }
    if (!libraft_configuration_is_committed(&r->raft)) return;
    if (change->id == r->options.id) {
        replace_self(r, member);
        return;
    }
    const struct peer *peer = connected_candidate(r);
    if (peer == NULL) return;
    if (rebuild_is_needed(member, peer)) {
        handle_submission(r, rebuild_step(r, change->id, &change->why));
    } else {
        finish(r, KTH_OK, "done");
    }
}

void admin_requests_on_hello_rejected(struct replica *r, uint64_t from, const struct error *why)
{
    if (r->admin.current.address[0] == '\0' || r->admin.current.id != from) return;
    r->admin.current.why = *why;
}

/* ---- Roles ---- */

/* Proposes the role change. A standby that keeps up is promoted in a single change, so it stays
 * ready, and a voter that is down cannot leave it half promoted. Any other standby becomes a
 * joining member, which membership_promote() promotes once it has caught up. */
static void submit_role(struct replica *r, bool voter)
{
    struct admin_request *change = &r->admin.current;
    struct peer *peer = replica_peer(r, change->id);
    if (voter && peer != NULL && voter_is(r, peer->id, VOTER_KEEPS_UP)) {
        if (membership_promote_standby(r, peer, &change->probe_index, &change->why)) {
            change->changed = true;
        }
        return;
    }
    struct members next = r->members;
    struct member *changed = members_find(&next, change->id);
    changed->permanent = !voter;
    if (!voter) changed->voter = false;
    handle_submission(r, membership_submit(r, &next));
}

/* Makes the member a permanent standby, or lets it become a voter. */
static void set_role(struct replica *r, bool voter)
{
    struct admin_request *change = &r->admin.current;
    const struct member *member = members_find_const(&r->members, change->id);
    if (member == NULL) {
        finish(r, KTH_ERR_NOT_FOUND, "node %llu is not a member of the cluster",
               (unsigned long long)change->id);
    } else if (member->permanent == !voter && (voter || !member->voter)) {
        if (libraft_configuration_is_committed(&r->raft)) finish(r, KTH_OK, "done");
    } else if (!voter && member->voter && members_voters(&r->members) == 1) {
        finish(r, KTH_ERR_STATE,
               "node %llu is the only voter, and a cluster needs at least one: add another voter "
               "first",
               (unsigned long long)change->id);
    } else if (!voter && change->id == r->options.id) {
        if (r->leader_transfer.done == NULL) leader_transfer_start(r, 0, on_stepped_down, r);
    } else if (membership_can_change(r, voter ? 0 : change->id, &change->why)) {
        submit_role(r, voter);
    }
}

/* ---- Snapshots ---- */

static void snapshot(struct replica *r)
{
    struct admin_request *change = &r->admin.current;
    if (r->snapshot.index >= change->index) {
        r->snapshot_task.wanted = false;
        /* A client that received CHANGE_UNDER_WAY will retry, so keep the request open for it. */
        bool is_awaited = change->clients.first == NULL && r->now.mono_ms < change->deadline_ms;
        if (!is_awaited) finish(r, KTH_OK, "done");
        return;
    }
    if (r->snapshot_task.busy) {
        r->snapshot_task.wanted = r->snapshot_task.meta.index < change->index;
        if (r->now.mono_ms < change->deadline_ms) return;
        uint64_t progress = replica_snapshot_progress(r, change->index);
        /* The snapshot has made no progress. Do not respond, so that the client times out. */
        if (progress == change->progress) {
            change->deadline_ms = r->now.mono_ms + STALLED_MS;
            return;
        }
        change->progress = progress;
        change->deadline_ms = r->now.mono_ms + CHANGE_MS;
        struct proposal *client;
        while ((client = proposal_list_take(&change->clients)) != NULL) {
            buffer_clear(&r->results);
            change_result_encode(&r->results, CHANGE_UNDER_WAY);
            respond_with_result(r, client);
        }
        return;
    }
    struct error why;
    if (replica_snapshot_failed(r, &why)) {
        finish(r, why.status, "%s", why.text);
        return;
    }
    change->changed = true;
    r->snapshot_task.wanted = true;
    (void)error_set(
        &change->why, KTH_ERR_TIMEOUT,
        "the leader could not start the snapshot; check the leader's log for the cause");
}

/* ---- Dispatch ---- */

static const char *action_text(uint8_t action)
{
    switch ((enum cluster_action)action) {
    case CLUSTER_ADD:
    case CLUSTER_ADD_STANDBY: return "the addition of";
    case CLUSTER_REMOVE: return "the removal of";
    case CLUSTER_REPLACE: return "the replacement of";
    case CLUSTER_TRANSFER: return "a leadership transfer to";
    case CLUSTER_SNAPSHOT: return "a snapshot by";
    case CLUSTER_STANDBY:
    case CLUSTER_VOTER: return "a role change for";
    }
    return "";
}

static struct admin_request request_of(const struct replica *r, const struct query_change *query)
{
    struct admin_request request = {
        .action = query->action, .id = query->id, .index = r->applied_index};
    const struct member *member = members_find_const(&r->members, request.id);
    if (query->address.size > 0) { /* The decoder checked the length. */
        memcpy(request.address, query->address.data, query->address.size);
    } else if (request.action == CLUSTER_REPLACE && member != NULL) {
        memcpy(request.address, member->address, sizeof(request.address));
    }
    return request;
}

/* Returns true if @query repeats the request @change. A replacement may omit the address. */
static bool is_repetition(const struct query_change *query, const struct admin_request *change)
{
    return query->action == change->action && query->id == change->id &&
           (query->address.size == 0 || slice_equal(query->address, slice_text(change->address)));
}

/* Returns true if @query gives a new address to a running voter that the majority needs. The leader
 * would disconnect from that voter to dial the new address, which would stop the cluster. */
static bool disconnects_needed_voter(struct replica *r, const struct query_change *query)
{
    const struct member *member = members_find_const(&r->members, query->id);
    if (query->action != CLUSTER_REPLACE || query->address.size == 0) return false;
    if (member == NULL || member->id == r->options.id) return false;
    return !slice_equal(query->address, slice_text(member->address)) &&
           membership_needs_voter(r, member);
}

static void begin(struct replica *r, struct proposal *proposal)
{
    struct admin_request *change = &r->admin.current;
    struct command command;
    const char *why = "";
    struct slice query = slice_of(proposal->own.copy, proposal->own.copy_size);
    enum kth_status status = command_decode(query, &command, &why);
    if (status != KTH_OK) {
        respond(r, proposal, status, why);
        return;
    }
    bool is_awaited = change->action != 0 && change->clients.first != NULL;
    bool is_repeated = is_repetition(&command.query_change, change);
    if (is_awaited && !is_repeated) {
        char text[MESSAGE_SIZE];
        (void)snprintf(text, sizeof(text),
                       "%s node %llu is in progress: try again when it has finished",
                       action_text(change->action), (unsigned long long)change->id);
        respond(r, proposal, KTH_ERR_BUSY, text);
        return;
    }
    if (!is_repeated && disconnects_needed_voter(r, &command.query_change)) {
        respond(r, proposal, KTH_ERR_STATE,
                "the node is running at its current address, and the cluster would lose its "
                "majority without it: check the node id, or first repair or add other voters");
        return;
    }
    /* A different request replaces the current request if no client is waiting for it. The replaced
     * request is not lost, because its client will repeat it. */
    if (!is_repeated) *change = request_of(r, &command.query_change);
    /* Clients that join a waiting client share its deadline, so that other requests get a turn. */
    if (!is_awaited) change->deadline_ms = r->now.mono_ms + CHANGE_MS;
    /* Skip the backoff after a failed snapshot, because disk space may have been freed. */
    if (change->action == CLUSTER_SNAPSHOT) {
        r->snapshot_task.retry_ms = r->snapshot_task.failed_ms = 0;
    }
    proposal_list_add(&change->clients, proposal);
    peer_table_update(r);
}

static void advance(struct replica *r)
{
    switch ((enum cluster_action)r->admin.current.action) {
    case CLUSTER_TRANSFER: transfer(r); break;
    case CLUSTER_SNAPSHOT: snapshot(r); break;
    case CLUSTER_ADD:
    case CLUSTER_ADD_STANDBY: add(r); break;
    case CLUSTER_REMOVE:
        if (remove_member(r)) finish(r, KTH_OK, "done");
        break;
    case CLUSTER_REPLACE: replace(r); break;
    case CLUSTER_STANDBY: set_role(r, false); break;
    case CLUSTER_VOTER: set_role(r, true); break;
    }
    if (r->admin.current.action == 0 || r->now.mono_ms < r->admin.current.deadline_ms) return;
    if (is_in_log(r)) {
        finish(r, KTH_ERR_UNKNOWN,
               "the change has begun but did not finish within %u ms, and it may still take "
               "effect: check that the voters and node %llu are up",
               CHANGE_MS, (unsigned long long)r->admin.current.id);
    } else {
        finish(r, KTH_ERR_TIMEOUT, "the request did not finish within %u ms: %s", CHANGE_MS,
               r->admin.current.why.text);
    }
}

void admin_requests_run(struct replica *r)
{
    struct proposal *proposal;
    if (!replica_is_leader(r)) {
        r->membership.warning_ms = r->membership.rebuild_warning_ms = 0;
        if (r->admin.current.action == CLUSTER_TRANSFER) {
            fail_list(&r->admin.queued, KTH_ERR_NOT_LEADER);
        } else {
            admin_requests_fail_all(r, KTH_ERR_NOT_LEADER);
        }
    }
    while ((proposal = proposal_list_take(&r->admin.queued)) != NULL) {
        begin(r, proposal);
    }
    if (r->admin.current.action != 0) advance(r);
    if (!replica_is_leader(r)) return;
    rebuild_requested_members(r);
    membership_promote(r);
}
