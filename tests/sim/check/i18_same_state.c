/* i18_same_state.c - I18: the same entries produce the same state, so every node reaches the
 * oracle's digest. oracle.c checks that a command has the same effect alone as in its log entry. */
#include "node/replica/replica_internal.h"
#include "tests/sim/sim.h"

static void node(struct sim *sim, void *self, uint64_t id, const struct replica *r)
{
    (void)self;
    if (fsm_digest(r->fsm) == sim->witness.entries[r->applied_index].digest) return;
    sim_fail(sim, "I18", "node %llu differs from the log after entry %llu", (unsigned long long)id,
             (unsigned long long)r->applied_index);
}

const struct checker check_i18_same_state = {.name = "I18", .node = node};
