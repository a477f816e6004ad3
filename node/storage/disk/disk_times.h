/* disk_times.h - A latency histogram of log writes, including their syncs. */
#ifndef KTH_NODE_STORAGE_DISK_DISK_TIMES_H
#define KTH_NODE_STORAGE_DISK_DISK_TIMES_H

#include <stdint.h>

#define DISK_TIMES 12u

struct disk_times {
    /* Bucket i has the upper bound disk_times_us[i]. The last bucket is unbounded. */
    uint64_t counts[DISK_TIMES + 1];
    uint64_t total_us;
};

extern const uint32_t disk_times_us[DISK_TIMES]; /* Bucket bounds, in ascending order. */

void disk_times_count(struct disk_times *times, uint64_t took_us);
void disk_times_add(struct disk_times *to, const struct disk_times *more);

#endif
