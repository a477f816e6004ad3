#include "rpc/http/min_rate.h"

bool pace_is_slow(struct pace *pace, uint64_t now_ms, uint64_t bytes, uint32_t bytes_per_s,
                  uint32_t window_ms)
{
    uint64_t passed_ms = now_ms - pace->since_ms;
    bool is_first = pace->since_ms == 0;
    if (!is_first && passed_ms < window_ms) return false;
    uint64_t moved = bytes - pace->bytes;
    *pace = (struct pace){.since_ms = now_ms, .bytes = bytes};
    return !is_first && moved * 1000 < bytes_per_s * passed_ms;
}

bool pace_is_stuck(struct pace *pace, uint64_t now_ms, uint64_t bytes, uint32_t ms)
{
    if (pace->since_ms != 0 && bytes == pace->bytes) return now_ms - pace->since_ms >= ms;
    *pace = (struct pace){.since_ms = now_ms, .bytes = bytes};
    return false;
}
