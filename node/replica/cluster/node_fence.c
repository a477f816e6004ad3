#include "node/replica/cluster/node_fence.h"

#include "node/replica/replica_internal.h"

#define RETRY_MS 1000u /* Retry interval when the disk is full. */

bool replica_is_fenced(const struct replica *r)
{
    return r->fence.is_set;
}

void node_fence_load(struct replica *r, uint64_t by, uint64_t diverged_index)
{
    r->fence = (struct node_fence){.is_set = by != 0 || diverged_index != 0,
                                   .by = by,
                                   .diverged_index = diverged_index,
                                   .persisted = true};
}

void node_fence_diverged(struct replica *r, uint64_t index)
{
    r->fence = (struct node_fence){.is_set = true, .diverged_index = index};
}

/* ---- Detecting a forced recovery ---- */

/* Returns true if @hello is a response from a member that this node dialed. The instance id does
 * not matter, because members join the new cluster with new data directories. */
static bool is_member(struct replica *r, const struct peer_hello *hello)
{
    const struct member *member = members_find_const(&r->members, hello->from);
    const struct peer *peer = replica_peer(r, hello->from);
    if (!hello->answers || member == NULL || peer == NULL) return false;
    /* A member that is being replaced may have been dialed at a different address. */
    return strcmp(member->address, peer->address) == 0;
}

static bool is_superseded(struct replica *r, const struct peer_hello *hello)
{
    if (r->bootstrap.state != BOOTSTRAP_DONE || hello->membership != PEER_MEMBER_FULL) return false;
    if (!cluster_id_is_after(hello->cluster_id, r->bootstrap.cluster_id)) return false;
    if (!is_member(r, hello)) return false;
    /* The new cluster has no record of this node's instance id. A sender that does know the id is
     * therefore a fenced node of the old cluster, which is relaying the new cluster id. Trust such
     * a sender only if its configuration is at least as new as this node's. */
    bool second_hand = (hello->flags & PEER_HELLO_KNOWN) != 0 && hello->to_instance == r->instance;
    return !second_hand || hello->configuration >= r->members_index;
}

bool node_fence_on_hello(struct replica *r, const struct peer_hello *hello, struct error *why)
{
    struct node_fence *fence = &r->fence;
    if (!fence->is_set && is_superseded(r, hello)) {
        *fence = (struct node_fence){.is_set = true, .by = hello->cluster_id};
    }
    if (!fence->is_set) return false;
    if (fence->diverged_index != 0) {
        (void)error_set(why, KTH_ERR_REFUSED,
                        "this node is fenced off, because its data differs from the majority's; "
                        "see event=state_diverged in this node's log");
        return true;
    }
    /* A member with another instance id would mistake the report for a first-hand one. */
    const struct member *member = members_find_const(&r->committed, hello->from);
    bool is_old_peer = hello->cluster_id == r->bootstrap.cluster_id && member != NULL &&
                       member->instance == hello->instance;
    fence->old_peer = is_old_peer ? hello->from : 0;
    (void)error_set(why, KTH_ERR_REFUSED,
                    "this node is fenced off: a forced recovery replaced its cluster with cluster "
                    "%016llx; see event=left_behind in this node's log for how to rejoin",
                    (unsigned long long)fence->by);
    return true;
}

void node_fence_fill_hello(const struct replica *r, struct peer_hello *hello)
{
    if (r->fence.by != 0 && hello->to == r->fence.old_peer) hello->cluster_id = r->fence.by;
}

/* ---- Fencing ---- */

static void persist(struct replica *r)
{
    struct error err;
    if (r->now.mono_ms < r->fence.retry_ms) return;
    enum kth_status status = bootstrap_driver_store(r, false, &err);
    if (status == KTH_ERR_NOSPACE) {
        /* The fence is not on disk yet, but it stays in effect. If the node restarts first, its
         * peers report the new cluster again. */
        r->fence.retry_ms = r->now.mono_ms + RETRY_MS;
    } else if (status != KTH_OK) {
        replica_fail(r, &err);
    } else {
        r->fence.persisted = true;
    }
}

static void log_reason(struct replica *r)
{
    if (r->fence.diverged_index != 0) {
        replica_log_event(
            r, 0,
            "event=state_diverged index=%llu text=\"a majority of the voters hold different data "
            "than this node, so this node is fenced off and neither votes nor serves. It may have "
            "the only copy of some jobs. Export them with kathikon cluster dump --stale, with only "
            "this node in --nodes, then restart it with --rejoin\"",
            (unsigned long long)r->fence.diverged_index);
        return;
    }
    replica_log_event(
        r, 1,
        "event=left_behind cluster=%016llx by=%016llx text=\"a forced recovery on another node "
        "replaced this cluster, so this node is fenced off and neither votes nor serves. Export "
        "its jobs with kathikon cluster dump --stale, with only this node in --nodes, then "
        "restart it with --rejoin\"",
        (unsigned long long)r->bootstrap.cluster_id, (unsigned long long)r->fence.by);
}

static void activate(struct replica *r)
{
    r->fence.active = true;
    log_reason(r);
    /* The other nodes may still commit the entries in flight, but clients cannot rely on that. */
    apply_fail_unknown(r, UINT64_MAX);
    uint64_t last = wal_last_index(r->wal);
    if (r->commit_max < last) r->commit_max = last;
    peer_table_update(r);
    if (r->options.on_role != NULL) r->options.on_role(r->options.context);
}

void node_fence_run(struct replica *r)
{
    if (!r->fence.is_set || r->failed) return;
    if (!r->fence.persisted) persist(r);
    if (!r->fence.active && r->raft_started && replica_is_up(r)) activate(r);
}
