/* disk_hangs.c - Makes one disk or all disks hang, in the writer's lane, the pool's lane, or both.
 * A node judges its disk stalled after three election timeouts, so hangs are shorter and longer
 * than that. */
#include "tests/sim/sim.h"

#define TIMEOUTS_MAX 8u

void disks_hang(struct nemesis *n)
{
    struct sim *sim = n->sim;
    uint64_t timeout_ms = sim->plan.replica.election_timeout_ms;
    uint64_t victim = nemesis_victim(n);
    bool all = prng_percent(&n->prng, 25);
    uint64_t lanes = prng_between(&n->prng, 1, 3); /* One bit per lane. */
    uint64_t common_ms = prng_below(&n->prng, TIMEOUTS_MAX * timeout_ms);
    for (uint64_t id = 1; id <= sim->plan.node_count; id++) {
        if (!all && id != victim) continue;
        uint64_t ms = common_ms + prng_below(&n->prng, timeout_ms);
        for (int lane = DISK_LANE_WRITER; lane <= DISK_LANE_POOL; lane++) {
            if ((lanes >> lane & 1) != 0) {
                cluster_hang_disk(sim->cluster, id, (enum disk_lane)lane, ms);
            }
        }
        if (sim_now_ms(sim) + ms > n->hung_until_ms) n->hung_until_ms = sim_now_ms(sim) + ms;
    }
}
