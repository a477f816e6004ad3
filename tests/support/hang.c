#include "tests/support/hang.h"

#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define HANG_MS    60000u
#define FACTOR_MAX 1000u

/* A system call, because a test may have replaced clock_gettime(). */
static uint64_t real_ms(void)
{
    struct timespec now = {0};
    (void)syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static uint32_t factor = 1;

/* Before main(), because a test may change the environment while another thread waits. */
static __attribute__((constructor(101))) void factor_read(void)
{
    const char *text = getenv("KTH_TIME_FACTOR");
    unsigned long value = text == NULL ? 1 : strtoul(text, NULL, 10);
    if (value >= 1 && value <= FACTOR_MAX) factor = (uint32_t)value;
}

uint32_t hang_ms(void)
{
    return HANG_MS * factor;
}

uint64_t hang_deadline(void)
{
    return real_ms() + hang_ms();
}

bool hangs(uint64_t deadline)
{
    return real_ms() > deadline;
}
