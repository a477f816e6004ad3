/* calendar.c - Implements the simulator's fixed-period cron. */
#include "tests/sim/calendar.h"

static uint64_t step_of(struct slice cron)
{
    uint64_t step = 0;
    for (size_t i = 0; i < cron.size; i++) {
        step = step * 10 + (uint64_t)(cron.data[i] - '0');
    }
    return step;
}

uint64_t calendar_next(struct slice cron, uint64_t after_ms)
{
    uint64_t step = step_of(cron);
    return after_ms / step * step + step;
}

uint64_t calendar_last(struct slice cron, uint64_t before_ms)
{
    uint64_t step = step_of(cron);
    return (before_ms - 1) / step * step;
}

uint64_t calendar_count(struct slice cron, uint64_t from_ms, uint64_t to_ms)
{
    uint64_t step = step_of(cron);
    return (to_ms - 1) / step - (from_ms - 1) / step;
}

static enum kth_status next(void *context, struct slice cron, struct slice zone, uint64_t after_ms,
                            uint64_t *next_ms_out, struct error *err)
{
    (void)context;
    (void)zone;
    (void)err;
    *next_ms_out = calendar_next(cron, after_ms);
    return KTH_OK;
}

struct schedule_planner calendar_sim = {.next = next};
