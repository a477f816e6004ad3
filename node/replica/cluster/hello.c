/* hello.c - The peer handshake. A hello carries the sender's cluster id, configuration index and
 * wall time. This file builds hellos and decides which peers to accept.
 *
 * A node that was down may have an old configuration that does not include the current leader. A
 * node therefore accepts a peer that is not in its configuration, if the peer belongs to the same
 * cluster and has a newer configuration. All other unknown peers are rejected.
 *
 * Only the process at a member's address is that member. Any process can connect to this node with a
 * member's id, such as a replacement that was started early. A node therefore believes that a member
 * has lost its data only on a connection that the node has dialed. */
#include "node/replica/replica_internal.h"

void replica_hello_fill(struct replica *r, struct peer_hello *hello)
{
    uint8_t membership = bootstrap_membership(&r->bootstrap);
    const struct member *to = members_find_const(&r->committed, hello->to);
    hello->from = r->options.id;
    hello->membership = membership;
    hello->cluster_id = membership == PEER_MEMBER_NEW ? 0 : r->bootstrap.cluster_id;
    hello->wall_ms = r->now.wall_ms;
    hello->instance = r->instance;
    hello->committed = r->configuration_index;
    hello->configuration = r->members_index;
    if (hello->configuration < hello->committed) hello->configuration = hello->committed;
    hello->client_address = r->options.client_address;
    hello->peer_address = slice_text(r->own_address);
    hello->flags = r->rejoin && membership == PEER_MEMBER_NEW ? PEER_HELLO_REJOIN : 0;
    if (r->emptied && r->options.auto_rejoin) hello->flags |= PEER_HELLO_AUTO_REJOIN;
    if (to != NULL && membership != PEER_MEMBER_NEW) {
        hello->flags |= PEER_HELLO_KNOWN;
        hello->to_instance = to->instance;
    }
    lost_members_fill_hello(r, hello);
    node_fence_fill_hello(r, hello);
}

static void clock_compare(struct replica *r, struct peer *peer, uint64_t wall_ms)
{
    uint64_t own = r->now.wall_ms;
    uint64_t apart = own > wall_ms ? own - wall_ms : wall_ms - own;
    bool far = apart > CLOCK_SKEW_MS_MAX;
    peer->clock_offset_ms = (int64_t)(wall_ms - r->now.mono_ms);
    peer->clock_sample_ms = r->now.mono_ms;
    if (far == peer->clock_skewed) return;
    peer->clock_skewed = far;
    replica_log_event(r, far ? 1 : 2, "%s peer=%llu apart_ms=%llu",
                      far ? "event=clocks_far_apart" : "event=clocks_agree",
                      (unsigned long long)peer->id, (unsigned long long)apart);
}

static uint64_t agreed_wall_ms(const struct replica *r, const struct majority_clock *clock)
{
    int64_t ahead_ms[CLOCK_SAMPLES_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < r->peer_count && count < CLOCK_SAMPLES_MAX - 1; i++) {
        const struct peer *peer = &r->peers[i];
        bool is_fresh = peer->clock_sample_ms != 0 &&
                        r->now.mono_ms - peer->clock_sample_ms <= CLOCK_SAMPLE_TTL_MS;
        if (peer->voter && is_fresh) ahead_ms[count++] = peer->clock_offset_ms;
    }
    return majority_clock_now_ms(clock, ahead_ms, count, members_voters(&r->members),
                                 r->now.mono_ms);
}

uint64_t replica_wall_ms(const struct replica *r)
{
    return agreed_wall_ms(r, &r->majority_clock);
}

uint64_t replica_earliest_wall_ms(const struct replica *r)
{
    struct majority_clock clock = r->majority_clock;
    if (clock.local_offset_ms < clock.steady_offset_ms) {
        clock.steady_offset_ms = clock.local_offset_ms;
    }
    return agreed_wall_ms(r, &clock);
}

int64_t replica_clock_error_ms(const struct replica *replica)
{
    return (int64_t)(replica->now.wall_ms - replica_wall_ms(replica));
}

/* ---- Learning about this node's membership ---- */

/* Marks this node as removed if the sender has committed a newer configuration that omits this
 * node, or that lists this node with a different instance id. */
static void check_removal(struct replica *r, const struct peer_hello *hello)
{
    bool known = (hello->flags & PEER_HELLO_KNOWN) != 0 && hello->to_instance == r->instance;
    if (known || r->removed || hello->committed <= r->members_index) return;
    /* This node is still being added or rebuilt. */
    const struct member *self = members_find_const(&r->members, r->options.id);
    if (self == NULL || self->instance != r->instance) return;
    r->removed = true;
    r->members_stale = true; /* Disconnect from the former peers. */
    replica_log_event(
        r, 1,
        "event=removed text=\"this node is no longer a member of its cluster, so you can stop it. "
        "To add it again, run kathikon cluster add, or kathikond --rejoin if the cluster still "
        "lists its id\"");
    if (r->options.on_role != NULL) r->options.on_role(r->options.context);
}

/* Checks how the sender's running cluster lists this new node. A matching instance id means that
 * the cluster has added the node. Any other instance id means that the node's data directory was
 * wiped. */
static void check_invitation(struct replica *r, const struct peer_hello *hello)
{
    if (hello->membership != PEER_MEMBER_FULL || (hello->flags & PEER_HELLO_KNOWN) == 0) return;
    if (r->instance != 0 && hello->to_instance == r->instance) {
        bootstrap_invited(&r->bootstrap, hello->cluster_id);
    } else {
        bootstrap_wiped(&r->bootstrap);
    }
}

/* Handles a probe of this new node (see lost_members.h). The connection is rejected, because the
 * sender may be a copy that has the id of one of this node's peers. */
static enum kth_status check_probe(struct replica *r, const struct peer_hello *hello,
                                   struct error *why)
{
    if (hello->answers || hello->to_instance != PEER_INSTANCE_LOST) return KTH_OK;
    if (!r->bootstrap.restored) bootstrap_wiped(&r->bootstrap);
    return error_set(
        why, KTH_ERR_REFUSED,
        "cluster %016llx lost this node in a forced recovery: run kathikon cluster add",
        (unsigned long long)hello->cluster_id);
}

/* ---- Accepting peers ---- */

static enum kth_status check_cluster(const struct replica *r, const struct peer_hello *hello,
                                     struct error *why)
{
    if (hello->to != r->options.id) {
        return error_set(
            why, KTH_ERR_REFUSED,
            "the peer expected node %llu, but this is node %llu: check that each node id has the "
            "right address in the members setting or in kathikon cluster add",
            (unsigned long long)hello->to, (unsigned long long)r->options.id);
    }
    if (hello->cluster_id == 0 || r->bootstrap.state == BOOTSTRAP_NEW) return KTH_OK;
    if (hello->cluster_id == r->bootstrap.cluster_id) return KTH_OK;
    return error_set(why, KTH_ERR_REFUSED,
                     "node %llu belongs to cluster %016llx, but this is cluster %016llx: check "
                     "that node's peer address and data directory",
                     (unsigned long long)hello->from, (unsigned long long)hello->cluster_id,
                     (unsigned long long)r->bootstrap.cluster_id);
}

/* Checks a hello when both nodes already belong to the cluster. @peer is the sender's record in the
 * peer table, or NULL. */
static enum kth_status check_member(const struct replica *r, const struct peer *peer,
                                    const struct peer_hello *hello, struct error *why)
{
    bool newer = hello->configuration > r->members_index;
    if (peer == NULL && !newer) {
        return error_set(why, KTH_ERR_REFUSED, "node %llu is not a member of this cluster",
                         (unsigned long long)hello->from);
    }
    if (peer == NULL || newer || peer->guest || hello->instance == peer->instance) return KTH_OK;
    return error_set(why, KTH_ERR_REFUSED,
                     "node %llu has a different data directory than when it joined this cluster: "
                     "start it with --rejoin",
                     (unsigned long long)hello->from);
}

static void record_hello(struct replica *r, struct peer *peer, const struct peer_hello *hello)
{
    size_t size = hello->client_address.size;
    if (size > PEER_ADDRESS_MAX) size = PEER_ADDRESS_MAX;
    if (size > 0) memcpy(peer->client_address, hello->client_address.data, size);
    peer->client_address[size] = '\0';
    peer->heard = true;
    peer->heard_membership = hello->membership;
    peer->heard_instance = hello->instance;
    peer->heard_flags = hello->flags;
    clock_compare(r, peer, hello->wall_ms);
    snapshot_send_connected(peer);
}

/* Returns true if @hello is the latest hello of the process at the peer's address. A hello on any
 * other connection may be outdated, or may come from another process. */
static bool is_authoritative(const struct peer_hello *hello)
{
    return hello->answers && hello->channel == NET_CHANNEL_RAFT;
}

/* Returns true if the process at @peer's address has another data directory than @hello's sender. */
static bool is_duplicate(const struct replica *r, const struct peer *peer,
                         const struct peer_hello *hello)
{
    return !is_authoritative(hello) && peer->heard && peer_is_connected(r, peer->id) &&
           peer->heard_instance != hello->instance;
}

/* Checks the hello of a node that has no data yet, when this node belongs to the cluster. */
static enum kth_status check_new_node(const struct replica *r, const struct peer *peer,
                                      const struct peer_hello *hello, struct error *why)
{
    if (peer == NULL) {
        return error_set(
            why, KTH_ERR_REFUSED,
            "node %llu is not a member of this cluster: add it with kathikon cluster add",
            (unsigned long long)hello->from);
    }
    if (r->bootstrap.state != BOOTSTRAP_DONE || !is_duplicate(r, peer, hello)) return KTH_OK;
    return error_set(why, KTH_ERR_REFUSED,
                     "node %llu is already running at %.100s: to move it to this empty node, run "
                     "kathikon cluster replace with the new address",
                     (unsigned long long)hello->from, peer->address);
}

/* Returns true if @hello describes the process that this node regards as @peer. */
static bool is_credible(const struct replica *r, const struct peer *peer,
                        const struct peer_hello *hello)
{
    if (is_authoritative(hello)) return true;
    return hello->membership == PEER_MEMBER_FULL && !is_duplicate(r, peer, hello);
}

bool replica_hello_check(struct replica *r, const struct peer_hello *hello, struct error *why)
{
    struct peer *peer = replica_peer(r, hello->from);
    lost_members_on_hello(r, hello);
    if (node_fence_on_hello(r, hello, why)) return false;
    if (check_cluster(r, hello, why) != KTH_OK) {
        admin_requests_on_hello_rejected(r, hello->from, why);
        return false;
    }
    if (r->bootstrap.state == BOOTSTRAP_NEW) {
        if (check_probe(r, hello, why) != KTH_OK) return false;
        check_invitation(r, hello);
    } else if (hello->membership == PEER_MEMBER_FULL) {
        check_removal(r, hello);
        if (check_member(r, peer, hello, why) != KTH_OK) return false;
    } else if (check_new_node(r, peer, hello, why) != KTH_OK) {
        return false;
    }
    if (peer == NULL) peer = peer_table_add_guest(r, hello);
    if (peer == NULL) return true; /* Keep the connection, but ignore the sender's frames. */
    peer_table_follow_address(r, peer, hello);
    if (is_credible(r, peer, hello)) record_hello(r, peer, hello);
    bootstrap_hello(&r->bootstrap, peer->id, hello->membership, hello->cluster_id);
    return true;
}
