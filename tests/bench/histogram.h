/* histogram.h - A latency histogram with a fixed size of 32 KiB. */
#ifndef KTH_TESTS_BENCH_HISTOGRAM_H
#define KTH_TESTS_BENCH_HISTOGRAM_H

#include <stdint.h>

/* Latencies in ns, kept with an error below 2 %. */
struct histogram {
    uint64_t count;
    uint64_t max;
    uint64_t buckets[64 * 64];
};

void histogram_add(struct histogram *histogram, uint64_t ns);
double histogram_us(const struct histogram *histogram, double part); /* 0.99: p99 */

#endif
