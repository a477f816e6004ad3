/* A preload library that makes each fsync() and fdatasync() last SYNC_NS. It adds the number and
 * the real duration of the calls to the two counters in the file SLOW_SYNC_COUNTERS. */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/bench/languages/imitation/clock.h"

#define SYNC_NS 1000000

struct counters {
    _Atomic int64_t syncs;
    _Atomic int64_t total_ns;
};
static struct counters *counters;

static __attribute__((constructor)) void map_counters(void)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no thread has started yet */
    const char *path = getenv("SLOW_SYNC_COUNTERS");
    if (path == NULL) errx(2, "SLOW_SYNC_COUNTERS is not set");
    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0) err(2, "cannot open %s", path);
    counters = mmap(NULL, sizeof(*counters), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (counters == MAP_FAILED) err(2, "cannot map %s", path);
    (void)close(fd);
}

static int slow_sync(long system_call, int fd)
{
    int64_t start_ns = now_ns();
    struct timespec end = timespec_of(start_ns + SYNC_NS);
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) == EINTR) {
        /* A signal does not shorten a real sync either. */
    }
    int result = (int)syscall(system_call, fd);
    counters->syncs += 1;
    counters->total_ns += now_ns() - start_ns;
    return result;
}

int slow_fsync(int fd) __asm__("fsync");
int slow_fsync(int fd)
{
    return slow_sync(SYS_fsync, fd);
}

int slow_fdatasync(int fd) __asm__("fdatasync");
int slow_fdatasync(int fd)
{
    return slow_sync(SYS_fdatasync, fd);
}
