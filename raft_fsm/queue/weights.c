#include "raft_fsm/queue/weights.h"

#include "raft_fsm/base/assert.h"

static uint64_t stride(uint16_t weight)
{
    return WEIGHT_SCALE / weight;
}

uint32_t weights_pick(struct weighted_queue *candidates, uint32_t count)
{
    KTH_ASSERT(count > 0);
    uint32_t next = 0;
    /* The largest stride of any candidate, which belongs to the lowest weight. */
    uint64_t gap_max = 0;
    for (uint32_t i = 0; i < count; i++) {
        if ((int64_t)(candidates[i].served - candidates[next].served) < 0) next = i;
        if (stride(candidates[i].weight) > gap_max) gap_max = stride(candidates[i].weight);
    }
    uint64_t low = candidates[next].served;
    for (uint32_t i = 0; i < count; i++) {
        if (candidates[i].served - low > gap_max) candidates[i].served = low + gap_max;
    }
    candidates[next].served = low + stride(candidates[next].weight);
    return next;
}
