/* i08_expiry.c - I8: after the faults end, no expired lease or timed-out session lingers. */
#include "tests/sim/sim.h"

#define GRACE_MS 2000u

static void watch(struct sim *sim, void *self)
{
    (void)self;
    if (!sim_is_settled(sim)) return;
    uint64_t lease_ms = fsm_lease_ms(sim->witness.whole);
    uint64_t due_ms = model_due_lease_ms(sim->witness.model);
    if (due_ms >= lease_ms || lease_ms - due_ms <= GRACE_MS) return;
    sim_fail(sim, "I8", "a lease or a session ended at %llu, and it is %llu now",
             (unsigned long long)due_ms, (unsigned long long)lease_ms);
}

const struct checker check_i08_expiry = {.name = "I8", .watch = watch};
