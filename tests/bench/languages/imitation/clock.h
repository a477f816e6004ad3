/* clock.h - The monotonic clock in nanoseconds. */
#ifndef KTH_TESTS_BENCH_LANGUAGES_IMITATION_CLOCK_H
#define KTH_TESTS_BENCH_LANGUAGES_IMITATION_CLOCK_H

#include <stdint.h>
#include <time.h>

#define NS_PER_S INT64_C(1000000000)

static inline int64_t now_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * NS_PER_S + now.tv_nsec;
}

static inline struct timespec timespec_of(int64_t ns)
{
    return (struct timespec){.tv_sec = ns / NS_PER_S, .tv_nsec = ns % NS_PER_S};
}

#endif
