/* bandwidth.h - Imitates a disk of limited bandwidth. Writes reach the disk when their file is
 * synced, and the disk serves one sync after the other. Thread-safe. */
#ifndef KTH_TESTS_CHAOS_SHIM_BANDWIDTH_H
#define KTH_TESTS_CHAOS_SHIM_BANDWIDTH_H

#include <stddef.h>
#include <stdint.h>

void bandwidth_write(int fd, size_t size);

/* Queues the unsynced writes of @fd, and returns the time until they are done. Returns 0 if
 * @mb_per_s is 0. */
uint32_t bandwidth_sync_us(int fd, uint32_t mb_per_s);

#endif
