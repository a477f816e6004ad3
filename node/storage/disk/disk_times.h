/* disk_times.h - how long writes to the log took, their syncs included. */
#ifndef KTH_NODE_STORAGE_DISK_DISK_TIMES_H
#define KTH_NODE_STORAGE_DISK_DISK_TIMES_H

#include <stdint.h>

#define DISK_TIMES 12u

struct disk_times {
    uint64_t counts[DISK_TIMES + 1]; /* at most disk_times_us[i]; the last: longer */
    uint64_t total_us;
};

extern const uint32_t disk_times_us[DISK_TIMES]; /* rising */

void disk_times_count(struct disk_times *times, uint64_t took_us);
void disk_times_add(struct disk_times *to, const struct disk_times *more);

#endif
