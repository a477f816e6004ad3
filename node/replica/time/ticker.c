#include "node/replica/time/ticker.h"

static uint64_t wait_ms(uint64_t now, uint64_t due)
{
    if (due == UINT64_MAX) return UINT64_MAX;
    return due > now ? due - now : 0;
}

uint64_t ticker_wait_ms(const struct ticker_clocks *clocks)
{
    uint64_t wall = wait_ms(clocks->wall_ms, clocks->due_wall_ms);
    uint64_t lease = wait_ms(clocks->lease_ms, clocks->due_lease_ms);
    return wall < lease ? wall : lease;
}
