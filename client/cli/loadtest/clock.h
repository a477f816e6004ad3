/* clock.h - The monotonic clock that the load tests use for pacing and latencies. */
#ifndef KTH_CLIENT_CLI_LOADTEST_CLOCK_H
#define KTH_CLIENT_CLI_LOADTEST_CLOCK_H

#include <stdint.h>
#include <time.h>

/* Returns the monotonic time in microseconds. */
static inline uint64_t clock_us(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

#endif
