/* disk.h - Measures the raw sync latency of the nodes' disk, as a baseline for their latencies. */
#ifndef KTH_TESTS_BENCH_CLUSTER_DISK_H
#define KTH_TESTS_BENCH_CLUSTER_DISK_H

#include <stdint.h>

#define DISK_WRITERS_MAX 3u

struct disk_syncs {
    uint32_t p50_us;
    uint32_t p99_us;
};

/* @writers at once, each with a file of its own in @folder: 4 KiB are written and synced, again and again, for
 * @milliseconds. @every_us: so often one is due, and counts from then; 0: one follows the other. The files
 * were written before and are removed. */
struct disk_syncs disk_syncs_of(const char *folder, unsigned writers, uint32_t milliseconds,
                                uint32_t every_us);

#endif
