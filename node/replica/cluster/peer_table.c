/* peer_table.c - Maintains the set of peers, and opens and closes connections as the set changes.
 *
 * The peers are:
 *
 * - the members of the newest configuration
 * - the members of the last committed configuration
 * - any node that is being added
 * - guests, which are unknown nodes that have a newer configuration than this node and may include
 *   the leader
 *
 * The log decides each member's address. A node whose log is outdated would not reach a member that
 * has moved, so it uses the address in that member's hello until it has caught up. */
#include "node/replica/replica_internal.h"
#include "raft_fsm/base/assert.h"

struct peer *replica_peer(struct replica *r, uint64_t id)
{
    for (uint32_t i = 0; i < r->peer_count; i++) {
        if (r->peers[i].id == id) return &r->peers[i];
    }
    return NULL;
}

bool peer_is_connected(const struct replica *r, uint64_t id)
{
    return r->options.net->ops->connected(r->options.net, id, NET_CHANNEL_RAFT);
}

bool peer_send(const struct replica *r, uint64_t id, enum net_channel channel, uint8_t *frame,
               size_t size)
{
    return frame != NULL && r->options.net->ops->send(r->options.net, id, channel, frame, size);
}

/* Inserts a peer in id order and returns it. Returns NULL if the table is full. */
static struct peer *insert(struct replica *r, uint64_t id)
{
    uint32_t at = r->peer_count;
    if (at == PEERS_MAX) return NULL;
    while (at > 0 && r->peers[at - 1].id > id) {
        r->peers[at] = r->peers[at - 1];
        at--;
    }
    r->peer_count++;
    r->peers[at] = (struct peer){.id = id, .disconnected_ms = r->now.mono_ms};
    return &r->peers[at];
}

static void drop(struct replica *r, uint32_t at)
{
    struct net *net = r->options.net;
    KTH_ASSERT(at < r->peer_count);
    snapshot_send_stop(r, &r->peers[at]);
    net->ops->hang_up(net, r->peers[at].id);
    r->peer_count--;
    memmove(&r->peers[at], &r->peers[at + 1], (r->peer_count - at) * sizeof(r->peers[0]));
}

/* Marks node @id as a peer and dials @address if it has changed. Returns the peer, or NULL if @id
 * is this node or the table is full. */
static struct peer *keep_peer(struct replica *r, uint64_t id, const char *address)
{
    struct net *net = r->options.net;
    if (id == r->options.id) return NULL;
    struct peer *peer = replica_peer(r, id);
    if (peer == NULL) peer = insert(r, id);
    if (peer == NULL) return NULL;
    peer->wanted = true;
    if (strcmp(peer->address, address) == 0) return peer;
    memcpy(peer->address, address, strlen(address) + 1);
    peer->heard = false;
    net->ops->dial(net, id, peer->address);
    return peer;
}

/* Returns the address to dial. A member that is being replaced may have a new address. */
static const char *address_of(struct replica *r, const struct member *member)
{
    const struct peer *peer = replica_peer(r, member->id);
    if (peer != NULL && peer->address_until > r->members_index) return peer->address;
    bool moves = r->admin.current.address[0] != '\0' && r->admin.current.id == member->id;
    return moves ? r->admin.current.address : member->address;
}

static void keep_members(struct replica *r)
{
    for (uint32_t i = 0; i < r->members.count; i++) {
        const struct member *member = &r->members.at[i];
        struct peer *peer = keep_peer(r, member->id, address_of(r, member));
        if (peer == NULL) continue;
        peer->voter = member->voter;
        peer->guest = false;
        peer->instance = member->instance;
    }
    /* After a restart, this node does not know yet which configurations in its log are
     * committed. */
    bool use_previous = r->configuration_index < r->previous_index;
    const struct members *former = use_previous ? &r->previous : &r->committed;
    for (uint32_t i = 0; i < former->count; i++) {
        const struct member *member = &former->at[i];
        if (members_find_const(&r->members, member->id) != NULL) continue;
        struct peer *peer = keep_peer(r, member->id, address_of(r, member));
        if (peer == NULL) continue;
        peer->voter = false;
        peer->instance = member->instance;
    }
}

/* Connects to a node that is being added, or is being replaced at a new address. */
static void keep_candidate(struct replica *r)
{
    const struct admin_request *change = &r->admin.current;
    if (change->address[0] == '\0') return;
    struct peer *peer = keep_peer(r, change->id, change->address);
    if (peer != NULL && members_find_const(&r->members, change->id) == NULL) {
        peer->voter = false;
        peer->guest = true;
    }
}

/* Takes this node's address from the log, because the settings may be outdated. Only the node of a
 * one-node cluster keeps the address in its settings, which no other node depends on yet. */
static void update_own_address(struct replica *r)
{
    const struct member *self = members_find_const(&r->members, r->options.id);
    if (self == NULL || !r->has_port) return;
    if (r->members.count == 1 && r->own_address[0] != '\0') return;
    memcpy(r->own_address, self->address, sizeof(r->own_address));
}

void peer_table_update(struct replica *r)
{
    for (uint32_t i = 0; i < r->peer_count; i++) {
        struct peer *peer = &r->peers[i];
        peer->wanted = peer->guest && peer->guest_until > r->members_index;
    }
    update_own_address(r);
    if (!r->removed && !r->fence.is_set) keep_members(r);
    if (!r->fence.is_set) keep_candidate(r);
    for (uint32_t i = r->peer_count; i-- > 0;) {
        if (!r->peers[i].wanted) drop(r, i);
    }
    r->rank = 0;
    for (uint32_t i = 0; i < r->members.count; i++) {
        if (r->members.at[i].id < r->options.id) r->rank++;
    }
}

void peer_table_update_log(struct replica *r)
{
    const struct raft_configuration *configuration = libraft_configuration(&r->raft);
    uint64_t newest = libraft_configuration_index(&r->raft);
    if (newest == r->members_index && !r->members_stale) return;
    r->members_index = newest;
    r->members_stale = false;
    if (configuration->n > 0) members_from_raft(&r->members, configuration);
    peer_table_update(r);
}

void peer_table_forget(struct replica *r, uint64_t id)
{
    const struct peer *peer = replica_peer(r, id);
    if (peer != NULL) drop(r, (uint32_t)(peer - r->peers));
    peer_table_update(r);
}

/* Dials the sender of @hello at the address that it announces. Returns the peer, or NULL if the hello
 * has no usable address or the table is full. */
static struct peer *keep_sender(struct replica *r, const struct peer_hello *hello)
{
    char address[KTH_MEMBER_ADDRESS_MAX + 1];
    size_t size = hello->peer_address.size;
    if (size == 0 || size > KTH_MEMBER_ADDRESS_MAX) return NULL;
    memcpy(address, hello->peer_address.data, size);
    address[size] = '\0';
    return keep_peer(r, hello->from, address);
}

struct peer *peer_table_add_guest(struct replica *r, const struct peer_hello *hello)
{
    bool is_new = r->bootstrap.state == BOOTSTRAP_NEW;
    if (is_new && r->bootstrap.invited == 0 && !r->rejoin) return NULL;
    struct peer *peer = keep_sender(r, hello);
    if (peer == NULL) return NULL;
    peer->guest = true;
    peer->guest_until = hello->configuration;
    return peer;
}

void peer_table_follow_address(struct replica *r, struct peer *peer, const struct peer_hello *hello)
{
    /* An uncommitted configuration does not count, because this node may never receive it. */
    if (hello->committed <= r->members_index || hello->committed < peer->address_until) return;
    /* A node without an invitation may still join another cluster than the sender's. */
    if (r->bootstrap.state == BOOTSTRAP_NEW && r->bootstrap.invited != hello->cluster_id) return;
    bool is_reached = hello->answers || (peer_is_connected(r, peer->id) && peer->heard &&
                                         peer->heard_instance == hello->instance);
    if (is_reached || keep_sender(r, hello) != NULL) peer->address_until = hello->committed;
}
