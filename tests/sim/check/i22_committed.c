/* i22_committed.c - I22: an applied entry has the same content and term on every node, forever.
 * cluster_mem.c checks in every test that each term has one leader and that terms and votes are
 * durable. cluster_check.c checks every Raft message and every write. */
#include "node/replica/replica_internal.h"
#include "tests/sim/sim.h"

static void node(struct sim *sim, void *self, uint64_t id, const struct replica *r)
{
    (void)self;
    const struct witness_entry *entry = &sim->witness.entries[r->applied_index];
    const struct log_entry *cached = log_cache_find(&r->log, r->applied_index);
    if (cached == NULL) return;
    bool same = cached->term == entry->term &&
                witness_hash((uint8_t)cached->type, cached->payload) == entry->hash;
    if (same) return;
    sim_fail(sim, "I22", "entry %llu of node %llu is not the one that was committed",
             (unsigned long long)r->applied_index, (unsigned long long)id);
}

const struct checker check_i22_committed = {.name = "I22", .node = node};
