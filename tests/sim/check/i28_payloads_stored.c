/* i28_payloads_stored.c - I28: every payload that a node's state refers to is in its tail or its
 * files, unless a fault damaged it. The payloads of its newest snapshot are also synced, so that the
 * files alone can serve that snapshot after a power failure.
 *
 * The check runs right after each start and each new snapshot, before the scrub can hide a loss.
 * It skips the states and snapshots that are older than the node's last early sweep. */
#include "node/replica/replica_internal.h"
#include "tests/sim/payload_disk.h"
#include "tests/sim/sim.h"

struct seen {
    uint64_t life[CLUSTER_NODES_MAX + 1];
    uint64_t snapshot[CLUSTER_NODES_MAX + 1];
    struct ref_list refs;
};

static void check(struct sim *sim, struct seen *seen, uint64_t id)
{
    uint64_t applied_index = cluster_replica(sim->cluster, id)->applied_index;
    if (applied_index < sim->payload_faults.swept_index[id]) return;
    payload_disk_state_refs(sim, id, &seen->refs);
    const struct payload_ref *missing = payload_disk_first_missing(sim, id, &seen->refs, true);
    if (missing == NULL) return;
    sim_fail(sim, "I28", "node %llu lacks the payload at %llu", (unsigned long long)id,
             (unsigned long long)missing->address);
}

static void check_synced(struct sim *sim, struct seen *seen, uint64_t id)
{
    (void)payload_disk_manifest(sim, id, &seen->refs);
    for (size_t i = 0; i < seen->refs.count; i++) {
        const struct payload_ref *ref = &seen->refs.at[i];
        if (payload_disk_has_synced(sim, id, ref) || payload_disk_is_excused(sim, ref)) continue;
        sim_fail(sim, "I28", "node %llu has not synced the payload at %llu of its snapshot",
                 (unsigned long long)id, (unsigned long long)ref->address);
        return;
    }
}

static void node(struct sim *sim, void *self, uint64_t id, const struct replica *r)
{
    struct seen *seen = self;
    uint64_t life = cluster_life(sim->cluster, id);
    if (life == seen->life[id] && r->snapshot.index == seen->snapshot[id]) return;
    seen->life[id] = life;
    seen->snapshot[id] = r->snapshot.index;
    check(sim, seen, id);
    if (r->snapshot.index < sim->payload_faults.swept_index[id]) return;
    if (r->snapshot.payloads.end > 0) check_synced(sim, seen, id);
}

static void watch(struct sim *sim, void *self)
{
    for (uint64_t id = 1; sim->plan.payloads && id <= sim->plan.node_count; id++) {
        if (!cluster_is_up(sim->cluster, id)) continue;
        if (cluster_replica(sim->cluster, id)->applied_index > sim->witness.applied) continue;
        check(sim, self, id);
    }
}

static void release(void *self)
{
    ref_list_release(&((struct seen *)self)->refs);
}

const struct checker check_i28_payloads_stored = {
    .name = "I28", .bytes = sizeof(struct seen), .node = node, .watch = watch, .release = release};
