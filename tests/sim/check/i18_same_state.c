/* i18_same_state.c - I18: the same entries produce the same state, so every node reaches the
 * oracle's digest. oracle.c checks that a command has the same effect alone as in its log entry.
 * Since no state differs, no node may report a difference or fence itself off as diverged. */
#include "node/replica/replica_internal.h"
#include "tests/sim/sim.h"

static void node(struct sim *sim, void *self, uint64_t id, const struct replica *r)
{
    (void)self;
    if (fsm_digest(r->fsm) == sim->witness.entries[r->applied_index].digest) return;
    sim_fail(sim, "I18", "node %llu differs from the log after entry %llu", (unsigned long long)id,
             (unsigned long long)r->applied_index);
}

static void watch(struct sim *sim, void *self)
{
    (void)self;
    for (uint64_t id = 1; id <= sim->plan.node_count; id++) {
        if (!cluster_is_up(sim->cluster, id)) continue;
        const struct replica *r = cluster_replica(sim->cluster, id);
        if (r->fence.diverged_index != 0) {
            sim_fail(sim, "I18", "healthy node %llu is fenced off as diverged at entry %llu",
                     (unsigned long long)id, (unsigned long long)r->fence.diverged_index);
        } else if (divergence_is_suspected(r)) {
            sim_fail(sim, "I18", "healthy node %llu reports that a peer's state differs",
                     (unsigned long long)id);
        }
    }
}

const struct checker check_i18_same_state = {
    .name = "I18", .node = node, .watch = watch, .end = watch};
