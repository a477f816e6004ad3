/* ring.c - Emulates the node's io_uring with a thread that calls the functions in shim.c, so
 * that io_uring writes can fail, be delayed and be lost like any other.
 *
 * Most of liburing is inline and operates on the memory that io_uring_queue_init() fills in. The
 * emulation supports one ring per process, and only writes with RWF_DSYNC. */
#include <dlfcn.h>
#include <errno.h>
#include <liburing.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/uio.h>
#include <unistd.h>

#include "tests/chaos/shim/control.h"

#define ENTRIES 64u /* a power of two; the node asks for fewer */

static struct {
    struct io_uring_sqe asked[ENTRIES]; /* as the node fills them in */
    unsigned asked_head;
    struct io_uring_sqe taken[ENTRIES]; /* the thread's; each place is given by `work` */
    unsigned taken_tail;
    struct io_uring_cqe *over; /* ENTRIES of them */
    unsigned over_head;
    unsigned over_tail;
    unsigned flags; /* none: the kernel is never to be entered */
    sem_t work;
    pthread_t thread;
    bool ends;
} rig;

static void *real(const char *name)
{
    void *found = dlsym(RTLD_NEXT, name);
    if (found == NULL) abort();
    return found;
}

/* Only the rig's nodes name a file with switches. */
static bool is_watched(void)
{
    return getenv(SHIM_VARIABLE) != NULL; /* NOLINT(concurrency-mt-unsafe): nobody changes it */
}

static int make(const struct io_uring_sqe *entry)
{
    struct iovec piece = {.iov_len = entry->len};
    if (entry->opcode != IORING_OP_WRITE || entry->rw_flags != RWF_DSYNC) abort();
    memcpy(&piece.iov_base, &entry->addr, sizeof(piece.iov_base));
    ssize_t size = pwritev(entry->fd, &piece, 1, (off_t)entry->off);
    if (size < 0 || fdatasync(entry->fd) != 0) return -errno;
    return (int)size;
}

static void *serve(void *argument)
{
    int wake = *(int *)argument;
    for (unsigned next = 0;; next++) {
        while (sem_wait(&rig.work) != 0) {
        }
        if (rig.ends) return NULL;
        const struct io_uring_sqe *entry = &rig.taken[next % ENTRIES];
        rig.over[next % ENTRIES].user_data = entry->user_data;
        rig.over[next % ENTRIES].res = make(entry);
        io_uring_smp_store_release(&rig.over_tail, next + 1);
        if (eventfd_write(wake, 1) != 0) abort();
    }
}

int io_uring_queue_init(unsigned entries, struct io_uring *ring, unsigned flags)
{
    if (!is_watched()) {
        int (*function)(unsigned, struct io_uring *, unsigned);
        void *found = real("io_uring_queue_init");
        memcpy(&function, &found, sizeof(function));
        return function(entries, ring, flags);
    }
    rig.over = calloc(ENTRIES, sizeof(*rig.over));
    if (rig.over == NULL || entries > ENTRIES) abort();
    *ring = (struct io_uring){.ring_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    ring->features = IORING_FEAT_EXT_ARG;
    ring->sq.khead = &rig.asked_head;
    ring->sq.kflags = &rig.flags;
    ring->sq.sqes = rig.asked;
    ring->sq.ring_mask = ENTRIES - 1;
    ring->sq.ring_entries = ENTRIES;
    ring->cq.khead = &rig.over_head;
    ring->cq.ktail = &rig.over_tail;
    ring->cq.cqes = rig.over;
    ring->cq.ring_mask = ENTRIES - 1;
    ring->cq.ring_entries = ENTRIES;
    if (sem_init(&rig.work, 0, 0) != 0) abort();
    if (pthread_create(&rig.thread, NULL, serve, &ring->ring_fd) != 0) abort();
    return 0;
}

int io_uring_submit(struct io_uring *ring)
{
    if (!is_watched()) {
        int (*function)(struct io_uring *);
        void *found = real("io_uring_submit");
        memcpy(&function, &found, sizeof(function));
        return function(ring);
    }
    int count = 0;
    for (; ring->sq.sqe_head != ring->sq.sqe_tail; ring->sq.sqe_head++, count++) {
        rig.taken[rig.taken_tail++ % ENTRIES] = rig.asked[ring->sq.sqe_head % ENTRIES];
        rig.asked_head++;
        if (sem_post(&rig.work) != 0) abort();
    }
    return count;
}

/* io_uring_peek_cqe() calls it once it finds nothing more: nobody is to be woken for what was read. */
int __io_uring_get_cqe(struct io_uring *ring, struct io_uring_cqe **cqe_ptr, unsigned submit,
                       unsigned wait_nr, sigset_t *sigmask)
{
    if (!is_watched()) {
        int (*function)(struct io_uring *, struct io_uring_cqe **, unsigned, unsigned, sigset_t *);
        void *found = real("__io_uring_get_cqe");
        memcpy(&function, &found, sizeof(function));
        return function(ring, cqe_ptr, submit, wait_nr, sigmask);
    }
    eventfd_t count;
    (void)eventfd_read(ring->ring_fd, &count);
    return __io_uring_peek_cqe(ring, cqe_ptr, NULL) == 0 && *cqe_ptr != NULL ? 0 : -EAGAIN;
}

void io_uring_queue_exit(struct io_uring *ring)
{
    if (!is_watched()) {
        void (*function)(struct io_uring *);
        void *found = real("io_uring_queue_exit");
        memcpy(&function, &found, sizeof(function));
        function(ring);
        return;
    }
    rig.ends = true;
    (void)sem_post(&rig.work);
    (void)pthread_join(rig.thread, NULL);
    (void)close(ring->ring_fd);
    free(rig.over);
}
