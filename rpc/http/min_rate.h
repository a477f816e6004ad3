/* min_rate.h - whether bytes move as fast as they have to. Pure: the caller knows the time and counts. */
#ifndef KTH_RPC_HTTP_MIN_RATE_H
#define KTH_RPC_HTTP_MIN_RATE_H

#include <stdbool.h>
#include <stdint.h>

/* All zero: nothing has been measured yet. */
struct pace {
    uint64_t since_ms;
    uint64_t bytes; /* that had moved then, in all */
};

/* True if fewer than @bytes_per_s have moved in the last @window_ms. @bytes: moved in all, until now. */
bool pace_is_slow(struct pace *pace, uint64_t now_ms, uint64_t bytes, uint32_t bytes_per_s,
                  uint32_t window_ms);

/* True if none has moved for @ms. */
bool pace_is_stuck(struct pace *pace, uint64_t now_ms, uint64_t bytes, uint32_t ms);

#endif
