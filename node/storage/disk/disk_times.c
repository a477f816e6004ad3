#include "node/storage/disk/disk_times.h"

#include <stddef.h>

const uint32_t disk_times_us[DISK_TIMES] = {250,   500,   1000,   2500,   5000,    10000,
                                            25000, 50000, 100000, 500000, 1000000, 5000000};

void disk_times_count(struct disk_times *times, uint64_t took_us)
{
    size_t i = 0;
    while (i < DISK_TIMES && took_us > disk_times_us[i]) {
        i++;
    }
    times->counts[i]++;
    times->total_us += took_us;
}

void disk_times_add(struct disk_times *to, const struct disk_times *more)
{
    for (size_t i = 0; i <= DISK_TIMES; i++) {
        to->counts[i] += more->counts[i];
    }
    to->total_us += more->total_us;
}
