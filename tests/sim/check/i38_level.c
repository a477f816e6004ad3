/* i38_level.c - I38: no leader serves a feature level below its floor, and the level never rises
 * above a member's hold. I23 reports a node that exits because the level is above its release's. */
#include "node/replica/replica_internal.h"
#include "tests/sim/sim.h"

static void node(struct sim *sim, void *self, uint64_t id, const struct replica *r)
{
    (void)self;
    if (r->fsm == NULL) return;
    unsigned long long level = fsm_level(r->fsm);
    bool has_floor = r->options.fsm.level_max >= LEVEL_SERVED_MIN;
    if (has_floor && level < LEVEL_SERVED_MIN && replica_check_leader(r) == KTH_OK) {
        sim_fail(sim, "I38", "node %llu accepts commands at feature level %llu",
                 (unsigned long long)id, level);
    }
    if (r->options.level_hold != 0 && level > r->options.level_hold) {
        sim_fail(sim, "I38", "the feature level is %llu, although node %llu holds it at %u", level,
                 (unsigned long long)id, r->options.level_hold);
    }
}

const struct checker check_i38_level = {.name = "I38", .node = node};
