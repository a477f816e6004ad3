/* i11_clocks.c - I11: the log's two clocks never go backward, and never jump hours ahead because
 * one node's clock is wrong. So no job is handed out before it is due. */
#include "tests/sim/sim.h"

#define AHEAD_MS 60000u /* drift alone makes less */

struct clocks_seen {
    uint64_t wall_ms;
    uint64_t lease_ms;
};

/* All clocks but one are right, if any is hours off. */
static void check_ahead(struct sim *sim, uint64_t index, uint64_t wall_ms)
{
    struct clock_hours *hours = &sim->nemesis.hours;
    if (!sim->plan.allowed[SIM_HOURS] || hours->node == 0) return;
    if (hours->ms != 0 && cluster_life(sim->cluster, hours->node) != hours->life) {
        hours->excused = true;
    }
    uint64_t true_ms = cluster_wall_ms(sim->cluster);
    if (wall_ms <= true_ms + AHEAD_MS || hours->excused) return;
    sim_fail(sim, "I11", "entry %llu is %llu ms ahead of the clocks of a majority",
             (unsigned long long)index, (unsigned long long)(wall_ms - true_ms));
}

static void clock_seen(struct sim *sim, void *self, uint64_t index,
                       const struct entry_header *header)
{
    struct clocks_seen *seen = self;
    if (header->wall_ms < seen->wall_ms || header->lease_ms < seen->lease_ms) {
        sim_fail(sim, "I11", "a clock goes back in entry %llu", (unsigned long long)index);
    }
    seen->wall_ms = header->wall_ms;
    seen->lease_ms = header->lease_ms;
    check_ahead(sim, index, header->wall_ms);
}

const struct checker check_i11_clocks = {
    .name = "I11", .bytes = sizeof(struct clocks_seen), .clock = clock_seen};
