#include "node/replica/time/clocks.h"

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/types/cluster_commands.h"

void clocks_start(struct clocks *clocks, uint64_t wall_ms, uint64_t mono_ms)
{
    *clocks = (struct clocks){.wall_floor_ms = wall_ms, .wall_mono_ms = mono_ms};
}

/* Returns the current lower bound for the wall clock. The bound advances slower than real time, which
 * catches up with a lead of an hour after 16 hours. */
static uint64_t floor_ms(const struct clocks *clocks, uint64_t mono_ms)
{
    KTH_ASSERT(mono_ms >= clocks->wall_mono_ms);
    uint64_t passed_ms = mono_ms - clocks->wall_mono_ms;
    return clocks->wall_floor_ms + passed_ms -
           (passed_ms + CLOCK_LEAD_SLOWER - 1) / CLOCK_LEAD_SLOWER;
}

uint64_t clocks_wall_ms(const struct clocks *clocks, uint64_t now_ms, uint64_t mono_ms)
{
    uint64_t least_ms = floor_ms(clocks, mono_ms);
    return now_ms > least_ms ? now_ms : least_ms;
}

void clocks_stamped(struct clocks *clocks, uint64_t wall_ms, uint64_t mono_ms)
{
    if (wall_ms <= floor_ms(clocks, mono_ms)) return;
    clocks->wall_floor_ms = wall_ms;
    clocks->wall_mono_ms = mono_ms;
}
