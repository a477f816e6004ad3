#include "node/replica/time/majority_clock.h"

#include <stdbool.h>

#include "raft_fsm/base/assert.h"

static uint64_t apart(int64_t a, int64_t b)
{
    return a > b ? (uint64_t)a - (uint64_t)b : (uint64_t)b - (uint64_t)a;
}

void majority_clock_init(struct majority_clock *wall, uint64_t wall_ms, uint64_t mono_ms)
{
    int64_t shown_ms = (int64_t)(wall_ms - mono_ms);
    *wall = (struct majority_clock){.shown_ms = shown_ms, .steady_ms = shown_ms};
}

void majority_clock_update(struct majority_clock *wall, uint64_t wall_ms, uint64_t mono_ms)
{
    wall->shown_ms = (int64_t)(wall_ms - mono_ms);
    bool stays =
        wall->jump_since_ms != 0 && apart(wall->shown_ms, wall->jump_ms) <= CLOCK_SKEW_MS_MAX;
    if (apart(wall->shown_ms, wall->steady_ms) <= CLOCK_SKEW_MS_MAX ||
        (stays && mono_ms - wall->jump_since_ms >= CLOCK_JUMP_ACCEPT_MS)) {
        wall->steady_ms = wall->shown_ms;
        wall->jump_since_ms = 0;
    } else if (!stays) {
        wall->jump_ms = wall->shown_ms;
        wall->jump_since_ms = mono_ms == 0 ? 1 : mono_ms;
    }
}

static void sort(int64_t *clocks, uint32_t count)
{
    for (uint32_t i = 1; i < count; i++) {
        int64_t clock = clocks[i];
        uint32_t place = i;
        for (; place > 0 && clocks[place - 1] > clock; place--) {
            clocks[place] = clocks[place - 1];
        }
        clocks[place] = clock;
    }
}

uint64_t majority_clock_now_ms(const struct majority_clock *wall, const int64_t *ahead_ms,
                               uint32_t count, uint32_t members, uint64_t mono_ms)
{
    int64_t clocks[CLOCK_SAMPLES_MAX] = {wall->shown_ms};
    int64_t agreed_ms = wall->steady_ms;
    uint32_t most = members / 2 + 1;
    if (most < 2) most = 2; /* one clock agrees with nobody */
    KTH_ASSERT(count < CLOCK_SAMPLES_MAX);
    for (uint32_t i = 0; i < count; i++) {
        clocks[i + 1] = ahead_ms[i];
    }
    sort(clocks, count + 1);
    for (uint32_t i = 0; i + most <= count + 1; i++) {
        const int64_t *first = &clocks[i];
        if (apart(first[0], first[most - 1]) > CLOCK_SKEW_MS_MAX) continue;
        if (first[0] <= wall->shown_ms && wall->shown_ms <= first[most - 1]) {
            agreed_ms = wall->shown_ms;
            break;
        }
        agreed_ms = first[most / 2];
    }
    return mono_ms + (uint64_t)agreed_ms;
}
