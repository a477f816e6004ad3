#include "raft_fsm/queue/weights.h"

#include "raft_fsm/base/assert.h"

static uint64_t worth(uint16_t weight)
{
    return WEIGHT_SCALE / weight;
}

uint32_t weights_pick(struct turn *turns, uint32_t count)
{
    KTH_ASSERT(count > 0);
    uint32_t next = 0;
    uint64_t reach = 0; /* The cost of one job at the lowest weight. */
    for (uint32_t i = 0; i < count; i++) {
        if ((int64_t)(turns[i].served - turns[next].served) < 0) next = i;
        if (worth(turns[i].weight) > reach) reach = worth(turns[i].weight);
    }
    uint64_t low = turns[next].served;
    for (uint32_t i = 0; i < count; i++) {
        if (turns[i].served - low > reach) turns[i].served = low + reach;
    }
    turns[next].served = low + worth(turns[next].weight);
    return next;
}
