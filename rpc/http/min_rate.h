/* min_rate.h - Detects slow and stalled transfers. The caller supplies the time and the byte
 * counts. */
#ifndef KTH_RPC_HTTP_MIN_RATE_H
#define KTH_RPC_HTTP_MIN_RATE_H

#include <stdint.h>

/* A zeroed struct means that nothing has been measured yet. */
struct min_rate {
    uint64_t since_ms;
    uint64_t bytes; /* Total bytes transferred as of since_ms. */
};

/* Returns true if the rate over the last @window_ms was below @bytes_per_s. @bytes is the total
 * number of bytes transferred so far. */
bool min_rate_is_slow(struct min_rate *rate, uint64_t now_ms, uint64_t bytes, uint32_t bytes_per_s,
                      uint32_t window_ms);

/* Returns true if no bytes have been transferred for @ms. */
bool min_rate_is_stalled(struct min_rate *rate, uint64_t now_ms, uint64_t bytes, uint32_t ms);

#endif
