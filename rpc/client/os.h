/* os.h - System clocks, randomness and fork detection. Thread-safe. */
#ifndef KTH_RPC_CLIENT_OS_H
#define KTH_RPC_CLIENT_OS_H

#include <stddef.h>
#include <stdint.h>
#include <time.h>

/* Returns monotonic time in milliseconds, for deadlines. Never returns 0. */
uint64_t os_now_ms(void);

/* Converts an os_now_ms() time to a CLOCK_MONOTONIC timespec. Once the clock reaches the timespec,
 * os_now_ms() returns at least @now_ms. */
struct timespec os_time_of(uint64_t now_ms);

/* Returns milliseconds since the Unix epoch. */
uint64_t os_wall_ms(void);

/* Returns a number that distinguishes this process from its ancestors. The number changes in each
 * child of fork(), but not after clone() or _Fork(). */
uint64_t os_fork_generation(void);

/* Fills @to with random bytes from the kernel. If that fails, derives the bytes from the clocks and
 * the process id, so that they still differ between processes. */
void os_random_fill(void *to, size_t size);

#endif
