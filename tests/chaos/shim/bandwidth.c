#include "tests/chaos/shim/bandwidth.h"

#include <stdatomic.h>
#include <sys/stat.h>
#include <time.h>

#define FILES 4099u

/* Returns the counter of the file's unsynced bytes. A file can have several descriptors. */
static _Atomic uint64_t *unsynced_of(int fd)
{
    static _Atomic uint64_t unsynced[FILES];
    struct stat about;
    return &unsynced[fstat(fd, &about) == 0 ? about.st_ino % FILES : 0];
}

void bandwidth_write(int fd, size_t size)
{
    atomic_fetch_add(unsynced_of(fd), size);
}

uint32_t bandwidth_sync_us(int fd, uint32_t mb_per_s)
{
    static _Atomic uint64_t busy_until_us;
    struct timespec now;
    if (mb_per_s == 0 || clock_gettime(CLOCK_MONOTONIC, &now) != 0) return 0;
    uint64_t now_us = (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
    uint64_t work_us = atomic_exchange(unsynced_of(fd), 0) / mb_per_s;
    uint64_t before_us = atomic_load(&busy_until_us);
    uint64_t done_us = 0;
    do {
        done_us = (before_us > now_us ? before_us : now_us) + work_us;
    } while (!atomic_compare_exchange_weak(&busy_until_us, &before_us, done_us));
    return (uint32_t)(done_us - now_us);
}
