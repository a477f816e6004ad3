/* i30_payloads_kept.c - I30: the files hold every payload of the newest snapshot, and of each older
 * snapshot that a transfer or a backup still reads. The check runs after each step of the sweep. */
#include "node/replica/replica_internal.h"
#include "tests/sim/payload_disk.h"
#include "tests/sim/sim.h"

#define MANIFESTS 16u /* The newest manifests of each node that are remembered. */

struct node_seen {
    struct {
        uint64_t index;
        struct ref_list refs;
    } manifests[MANIFESTS];
    uint32_t newest;
    uint64_t sweep; /* Changes with each step of the sweep. */
};

struct seen {
    struct node_seen nodes[CLUSTER_NODES_MAX + 1];
};

static void check(struct sim *sim, const struct node_seen *seen, uint64_t id, uint64_t index)
{
    if (index < sim->payload_faults.swept_index[id]) return; /* An early sweep may leave gaps. */
    for (uint32_t i = 0; i < MANIFESTS; i++) {
        const struct ref_list *refs = &seen->manifests[i].refs;
        for (size_t k = 0; seen->manifests[i].index == index && k < refs->count; k++) {
            const struct payload_ref *ref = &refs->at[k];
            if (payload_disk_has(sim, id, ref) || payload_disk_is_excused(sim, ref)) continue;
            sim_fail(sim, "I30", "node %llu lacks the payload at %llu of its snapshot %llu",
                     (unsigned long long)id, (unsigned long long)ref->address,
                     (unsigned long long)index);
            return;
        }
    }
}

static void node(struct sim *sim, void *self, uint64_t id, const struct replica *r)
{
    struct node_seen *seen = &((struct seen *)self)->nodes[id];
    const struct maintenance *maintenance = &r->payloads.maintenance;
    uint64_t sweep = maintenance->sweep.index << 33 | maintenance->sweep.address << 1 |
                     maintenance->sweep.is_running;
    if (r->snapshot.payloads.end == 0) return;
    if (seen->manifests[seen->newest].index != r->snapshot.index) {
        seen->newest = (seen->newest + 1) % MANIFESTS;
        seen->manifests[seen->newest].index = r->snapshot.index;
        (void)payload_disk_manifest(sim, id, &seen->manifests[seen->newest].refs);
    } else if (sweep == seen->sweep) {
        return;
    }
    seen->sweep = sweep;
    check(sim, seen, id, r->snapshot.index);
    if (maintenance->pinned_index != 0) check(sim, seen, id, maintenance->pinned_index);
    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct snapshot_outgoing *outgoing = &r->peers[i].outgoing;
        if (outgoing->transfer != 0) check(sim, seen, id, outgoing->index);
    }
}

static void release(void *self)
{
    struct seen *seen = self;
    for (uint32_t i = 0; i < (CLUSTER_NODES_MAX + 1) * MANIFESTS; i++) {
        ref_list_release(&seen->nodes[i / MANIFESTS].manifests[i % MANIFESTS].refs);
    }
}

const struct checker check_i30_payloads_kept = {
    .name = "I30", .bytes = sizeof(struct seen), .node = node, .release = release};
