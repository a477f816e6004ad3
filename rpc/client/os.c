#include "rpc/client/os.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

static uint64_t clock_ns(clockid_t clock)
{
    struct timespec now = {0};
    (void)clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

uint64_t os_now_ms(void)
{
    return clock_ns(CLOCK_MONOTONIC) / 1000000u + 1;
}

struct timespec os_time_of(uint64_t now_ms)
{
    return (struct timespec){
        .tv_sec = (time_t)(now_ms / 1000),
        .tv_nsec = (int32_t)(now_ms % 1000) * 1000000,
    };
}

uint64_t os_wall_ms(void)
{
    return clock_ns(CLOCK_REALTIME) / 1000000u;
}

/* Fallback based on splitmix64, for kernels without getrandom(). */
static void fill_from_clocks(uint8_t *to, size_t size)
{
    uint64_t state = clock_ns(CLOCK_REALTIME) ^ (clock_ns(CLOCK_MONOTONIC) << 20) ^
                     ((uint64_t)getpid() << 44) ^ (uint64_t)(uintptr_t)to;
    for (size_t i = 0; i < size; i++) {
        state += 0x9e3779b97f4a7c15u;
        uint64_t mixed = (state ^ (state >> 30)) * 0xbf58476d1ce4e5b9u;
        to[i] = (uint8_t)(mixed >> 56);
    }
}

static void fill_from_kernel(uint8_t *to, size_t size)
{
    while (size > 0) {
        ssize_t got = getrandom(to, size, 0);
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) {
            fill_from_clocks(to, size);
            return;
        }
        to += got;
        size -= (size_t)got;
    }
}

/* Per-thread pool of random bytes, because a system call for each job id would cost as much as
 * sending the job. A child of fork() must not reuse its parent's pool. */
static thread_local struct {
    uint64_t generation;
    size_t left;
    uint8_t bytes[512];
} pool;

static atomic_uint_fast64_t generation; /* 0 if forks cannot be detected. */
static pthread_once_t generation_once = PTHREAD_ONCE_INIT;

static void on_fork(void)
{
    (void)atomic_fetch_add(&generation, 1);
}

static void generation_init(void)
{
    if (pthread_atfork(NULL, NULL, on_fork) == 0) atomic_store(&generation, 1);
}

uint64_t os_fork_generation(void)
{
    (void)pthread_once(&generation_once, generation_init);
    uint64_t now = atomic_load_explicit(&generation, memory_order_relaxed);
    return now != 0 ? now : (uint64_t)getpid() << 32;
}

void os_random_fill(void *to, size_t size)
{
    (void)pthread_once(&generation_once, generation_init);
    uint64_t now = atomic_load_explicit(&generation, memory_order_relaxed);
    if (now == 0 || size > sizeof pool.bytes) {
        fill_from_kernel(to, size);
        return;
    }
    if (pool.generation != now || pool.left < size) {
        fill_from_kernel(pool.bytes, sizeof pool.bytes);
        pool.left = sizeof pool.bytes;
        pool.generation = now;
    }
    pool.left -= size;
    memcpy(to, pool.bytes + pool.left, size);
}
