#include "node/replica/cluster/lost_members.h"

#include "node/replica/replica_internal.h"
#include "raft_fsm/command/result.h"

#define REPLY_TTL_MS     10000u /* Covers several probes. */
#define COMMAND_SIZE_MAX (64u + KTH_MEMBER_ADDRESS_MAX)

/* ---- The replicated list ---- */

void lost_members_propose(struct replica *r, uint64_t id, const char *address)
{
    struct buffer command;
    buffer_init(&command, COMMAND_SIZE_MAX);
    command_encode_lost_member(&command, &(struct command_lost_member){id, slice_text(address)});
    if (!command.failed) proposer_append(&r->proposer, buffer_slice(&command), NULL);
    buffer_release(&command);
}

bool lost_members_contain(const struct replica *r, uint64_t id)
{
    const struct lost_members *lost = fsm_lost_members(r->fsm);
    for (uint32_t i = 0; i < lost->count; i++) {
        if (lost->at[i].id == id) return true;
    }
    return false;
}

/* Returns true if a member has the id or the address of @lost. */
static bool is_replaced(const struct replica *r, const struct lost_member *lost)
{
    for (uint32_t i = 0; i < r->committed.count; i++) {
        const struct member *member = &r->committed.at[i];
        if (member->id == lost->id || strcmp(member->address, lost->address) == 0) return true;
    }
    return false;
}

/* The command is idempotent, so the leader repeats it until it has been applied. */
static void forget_if_due(struct replica *r, const struct lost_member *lost)
{
    bool is_removed = r->admin.current.action == CLUSTER_REMOVE && r->admin.current.id == lost->id;
    if ((is_removed || is_replaced(r, lost)) && replica_may_propose(r, COMMAND_SIZE_MAX)) {
        lost_members_propose(r, lost->id, "");
    }
}

/* ---- Probes ---- */

/* Returns the position of the probe of node @id, or probes->count if there is none. */
static uint32_t position_of(const struct lost_probes *probes, uint64_t id)
{
    uint32_t at = 0;
    while (at < probes->count && probes->at[at].id != id) {
        at++;
    }
    return at;
}

static bool is_probed(const struct replica *r, uint64_t id)
{
    return position_of(&r->lost_probes, id) < r->lost_probes.count;
}

/* Returns the probe of node @id, or a new one. */
static struct lost_probe probe_of(const struct lost_probes *probes, uint64_t id)
{
    uint32_t at = position_of(probes, id);
    return at < probes->count ? probes->at[at] : (struct lost_probe){.id = id};
}

/* A lost member that is being added is a peer, so the peer table manages its connections. */
static bool should_probe(struct replica *r, const struct lost_member *lost)
{
    return !r->removed && r->fence.by == 0 && lost->id != r->options.id &&
           replica_peer(r, lost->id) == NULL;
}

void lost_members_update(struct replica *r)
{
    if (replica_is_loading(r)) return;
    struct net *net = r->options.net;
    const struct lost_members *lost = fsm_lost_members(r->fsm);
    const struct lost_probes before = r->lost_probes;
    r->lost_probes.count = 0;
    for (uint32_t i = 0; i < lost->count; i++) {
        const struct lost_member *member = &lost->at[i];
        forget_if_due(r, member);
        if (!should_probe(r, member)) continue;
        r->lost_probes.at[r->lost_probes.count++] = probe_of(&before, member->id);
        net->ops->probe(net, member->id, member->address);
    }
    for (uint32_t i = 0; i < before.count; i++) {
        uint64_t id = before.at[i].id;
        if (!is_probed(r, id) && replica_peer(r, id) == NULL) net->ops->hang_up(net, id);
    }
}

void lost_members_fill_hello(struct replica *r, struct peer_hello *hello)
{
    if (!is_probed(r, hello->to) || replica_peer(r, hello->to) != NULL) return;
    if (!lost_members_contain(r, hello->to)) return; /* The next update ends the probe. */
    hello->flags |= PEER_HELLO_KNOWN;
    hello->to_instance = PEER_INSTANCE_LOST;
    hello->peer_address = slice_text(""); /* A probe does not invite a connection back. */
}

/* Returns the cluster that lost member @id belongs to, or 0 for this cluster and its predecessors. */
static uint64_t other_cluster_of(const struct replica *r, uint64_t id)
{
    const struct lost_probe probe = probe_of(&r->lost_probes, id);
    uint64_t own = r->bootstrap.cluster_id;
    bool is_related = probe.cluster_id == own || cluster_id_is_after(own, probe.cluster_id);
    return is_related || r->now.mono_ms - probe.reply_ms > REPLY_TTL_MS ? 0 : probe.cluster_id;
}

void lost_members_on_hello(struct replica *r, const struct peer_hello *hello)
{
    uint32_t at = position_of(&r->lost_probes, hello->from);
    if (!hello->answers || at == r->lost_probes.count) return;
    bool has_changed = r->lost_probes.at[at].cluster_id != hello->cluster_id;
    r->lost_probes.at[at] = (struct lost_probe){hello->from, hello->cluster_id, r->now.mono_ms};
    if (!has_changed || other_cluster_of(r, hello->from) == 0) return;
    replica_log_event(
        r, 1,
        "event=second_cluster peer=%llu cluster=%016llx text=\"a node that was lost in a "
        "forced recovery now belongs to an unrelated cluster; see kathikon cluster status\"",
        (unsigned long long)hello->from, (unsigned long long)hello->cluster_id);
}

/* ---- QUERY_LOST_MEMBERS ---- */

void replica_lost_members(const struct replica *r, struct buffer *result)
{
    struct lost_member_row rows[FSM_LOST_MEMBERS_MAX];
    uint16_t count = 0;
    for (uint32_t i = 0; r->fsm != NULL && i < fsm_lost_members(r->fsm)->count; i++) {
        const struct lost_member *lost = &fsm_lost_members(r->fsm)->at[i];
        if (is_replaced(r, lost)) continue;
        rows[count++] = (struct lost_member_row){lost->id, other_cluster_of(r, lost->id),
                                                 slice_text(lost->address)};
    }
    size_t begin = result_begin(result, QUERY_LOST_MEMBERS);
    buffer_put_u16(result, count);
    for (uint16_t i = 0; i < count; i++) {
        lost_member_row_encode(result, &rows[i]);
    }
    result_end(result, begin);
}
