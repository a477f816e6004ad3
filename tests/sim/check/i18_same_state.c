/* I18: equal entries make equal states: each node comes to the digest of the witness, which is never restored. (That
 * a command does alone what it does in its batch is compared in oracle.c.) */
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
