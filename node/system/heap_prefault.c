#include "node/system/heap_prefault.h"

#include <malloc.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

#include "raft_fsm/base/memory.h"

#define HUGE_BYTES (2 * 1024 * 1024)
/* malloc() uses mmap() for allocations of at least this size. */
#define MMAP_BYTES (2 * HEAP_STEP_BYTES)

struct piece {
    uint8_t *from;
    size_t size;
};

static struct {
    _Atomic(uint8_t *) end; /* The last observed end of the heap. */
    uint8_t *ready;         /* Everything below this address is prefaulted. */
    sem_t changed;
    pthread_mutex_t lock;
    struct piece own; /* The latest mmap() allocation that needs prefaulting, if any. */
} heap = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* Prefaults a range in small pieces, so that other threads that need memory do not wait for the
 * whole range. */
static void touch(uint8_t *from, const uint8_t *to)
{
    while (from < to) {
        size_t left = (size_t)(to - from);
        size_t size = left < HUGE_BYTES ? left : HUGE_BYTES;
        if (madvise(from, size, MADV_POPULATE_WRITE) != 0) return;
        from += size;
    }
}

static struct piece swap_mapped(struct piece piece)
{
    (void)pthread_mutex_lock(&heap.lock);
    struct piece before = heap.own;
    heap.own = piece;
    (void)pthread_mutex_unlock(&heap.lock);
    return before;
}

static void *thread_main(void *argument)
{
    for (;;) {
        (void)sem_wait(&heap.changed);
        uint8_t *end = atomic_load(&heap.end);
        if (end > heap.ready) touch(heap.ready, end);
        heap.ready = end;
        struct piece own = swap_mapped((struct piece){NULL, 0});
        if (own.size > 0) touch(own.from, own.from + own.size);
    }
    return argument;
}

/* Starts the thread with all signals blocked, because the loop thread handles signals. */
static bool thread_start(void)
{
    pthread_t thread;
    sigset_t all;
    sigset_t before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    bool started = pthread_create(&thread, NULL, thread_main, NULL) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return started && pthread_detach(thread) == 0;
}

/* Wakes the prefault thread if the heap has grown. If the heap has not grown, the check costs only
 * a few instructions. Safe on any thread. */
static void check_growth(void)
{
    uint8_t *seen = atomic_load_explicit(&heap.end, memory_order_relaxed);
    uint8_t *end = sbrk(0);
    if (end == seen || !atomic_compare_exchange_strong(&heap.end, &seen, end)) return;
    if (end > seen) {
        uint8_t *from = seen - (uintptr_t)seen % HUGE_BYTES;
        (void)madvise(from, (size_t)(end - from), MADV_HUGEPAGE);
    }
    (void)sem_post(&heap.changed);
}

/* Called after an allocation. A very large allocation, such as a hash table with millions of
 * entries, comes from mmap() instead of the heap, so it is prefaulted separately. Freeing the
 * memory before it is prefaulted is harmless, because prefaulting never changes the contents of a
 * page. */
static void on_allocation(void *memory, size_t size)
{
    check_growth();
    if (size < MMAP_BYTES) return;
    size_t before = HUGE_BYTES - (uintptr_t)memory % HUGE_BYTES;
    uint8_t *from = (uint8_t *)memory + before;
    (void)madvise(from, size - before, MADV_HUGEPAGE);
    (void)swap_mapped((struct piece){from, size - before});
    (void)sem_post(&heap.changed);
}

/* Tunes malloc() so that buffers below the mmap threshold stay in the heap, instead of being mapped
 * and unmapped on every use. */
static bool steps_set(int step_bytes)
{
    return mallopt(M_TOP_PAD, step_bytes) != 0 &&            /* NOLINT(concurrency-mt-unsafe) */
           mallopt(M_TRIM_THRESHOLD, 4 * step_bytes) != 0 && /* NOLINT(concurrency-mt-unsafe) */
           mallopt(M_MMAP_THRESHOLD, MMAP_BYTES) != 0;       /* NOLINT(concurrency-mt-unsafe) */
}

void heap_prefault_start(int step_bytes)
{
    uint8_t *end = sbrk(0);
    if (!steps_set(step_bytes) || sem_init(&heap.changed, 0, 0) != 0) return;
    heap.ready = end;
    atomic_store(&heap.end, end);
    if (thread_start()) memory_alloc_hook = on_allocation;
}
