#include "rpc/http/min_rate.h"

bool min_rate_is_slow(struct min_rate *rate, uint64_t now_ms, uint64_t bytes, uint32_t bytes_per_s,
                      uint32_t window_ms)
{
    uint64_t passed_ms = now_ms - rate->since_ms;
    bool is_first = rate->since_ms == 0;
    if (!is_first && passed_ms < window_ms) return false;
    uint64_t moved = bytes - rate->bytes;
    *rate = (struct min_rate){.since_ms = now_ms, .bytes = bytes};
    return !is_first && moved * 1000 < bytes_per_s * passed_ms;
}

bool min_rate_is_stalled(struct min_rate *rate, uint64_t now_ms, uint64_t bytes, uint32_t ms)
{
    if (rate->since_ms != 0 && bytes == rate->bytes) return now_ms - rate->since_ms >= ms;
    *rate = (struct min_rate){.since_ms = now_ms, .bytes = bytes};
    return false;
}
