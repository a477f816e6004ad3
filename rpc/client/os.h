/* os.h - the clocks and the randomness of the system. Any thread. */
#ifndef KTH_RPC_CLIENT_OS_H
#define KTH_RPC_CLIENT_OS_H

#include <stddef.h>
#include <stdint.h>
#include <time.h>

/* ms of a clock that only goes forward: for deadlines. Never 0. */
uint64_t os_now_ms(void);

/* The same as CLOCK_MONOTONIC has it: @now_ms is over then. */
struct timespec os_time_of(uint64_t now_ms);

/* ms since the Unix epoch. */
uint64_t os_wall_ms(void);

/* Names this process among itself and those that it was forked from: each child of fork() has another
 * number. Not one that came by clone() or _Fork(). */
uint64_t os_family(void);

/* Fills @to from the kernel's generator; from clocks and the process id if that fails, so that it
 * always differs from process to process. */
void os_random_fill(void *to, size_t size);

#endif
