#include "node/storage/disk/disk_ring.h"

#include <liburing.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"

struct disk_ring {
    struct io_uring uring;
    uv_poll_t poll;       /* The ring's descriptor is readable when a write has completed. */
    uv_prepare_t prepare; /* Runs at the end of each event-loop iteration. */
    uint32_t writes;      /* Writes that have not completed. */
    uint32_t waiting;     /* Writes that have not been submitted to the kernel. */
    uint32_t open_handles;
    void (*closed)(void *context);
    void *closed_context;
};

bool disk_ring_write(struct disk_ring *ring, struct ring_write *write)
{
    struct io_uring_sqe *entry = io_uring_get_sqe(&ring->uring);
    if (entry == NULL) return false;
    io_uring_prep_write(entry, write->fd, write->from, write->size, write->at);
    entry->rw_flags = RWF_DSYNC;
    io_uring_sqe_set_data(entry, write);
    ring->writes++;
    ring->waiting++;
    return true;
}

/* EAGAIN and EBUSY from io_uring_enter(2) are transient. The writes stay in the submission queue,
 * and the next event-loop iteration submits them again. */
void disk_ring_submit(struct disk_ring *ring)
{
    if (ring->waiting == 0) return;
    int taken = io_uring_submit(&ring->uring);
    if (taken > 0) ring->waiting -= (uint32_t)taken;
}

static void on_prepare(uv_prepare_t *prepare)
{
    disk_ring_submit(prepare->data);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct disk_ring *ring = poll->data;
    struct io_uring_cqe *entry;
    (void)status;
    (void)events;
    while (io_uring_peek_cqe(&ring->uring, &entry) == 0) {
        struct ring_write *write = io_uring_cqe_get_data(entry);
        int result = entry->res;
        io_uring_cqe_seen(&ring->uring, entry);
        ring->writes--;
        write->done(write, result);
    }
}

/* Reports that io_uring is unavailable. EPERM comes from a system call filter or from
 * kernel.io_uring_disabled, and ENOSYS from an old kernel. */
static enum kth_status unavailable(int code, struct error *err)
{
    return error_set(err, KTH_ERR_REFUSED, "io_uring: %s", uv_strerror(code));
}

enum kth_status disk_ring_open(uv_loop_t *loop, struct disk_ring **ring_out, struct error *err)
{
    struct disk_ring *ring = calloc(1, sizeof(*ring));
    if (ring == NULL) return error_set(err, KTH_ERR_NOMEM, "io_uring: out of memory");
    int code = io_uring_queue_init(RING_WRITES_MAX, &ring->uring, 0);
    if (code < 0) {
        free(ring);
        return unavailable(code, err);
    }
    code = uv_poll_init(loop, &ring->poll, ring->uring.ring_fd);
    if (code < 0) {
        io_uring_queue_exit(&ring->uring);
        free(ring);
        return unavailable(code, err);
    }
    (void)uv_prepare_init(loop, &ring->prepare);
    ring->open_handles = 2;
    ring->poll.data = ring->prepare.data = ring;
    code = uv_poll_start(&ring->poll, UV_READABLE, on_readable);
    KTH_ASSERT(code == 0);
    (void)uv_prepare_start(&ring->prepare, on_prepare);
    *ring_out = ring;
    return KTH_OK;
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct disk_ring *ring = handle->data;
    if (--ring->open_handles > 0) return;
    void (*closed)(void *context) = ring->closed;
    void *context = ring->closed_context;
    io_uring_queue_exit(&ring->uring);
    free(ring);
    closed(context);
}

void disk_ring_close(struct disk_ring *ring, void (*closed)(void *context), void *context)
{
    KTH_ASSERT(ring->writes == 0);
    ring->closed = closed;
    ring->closed_context = context;
    uv_close((uv_handle_t *)&ring->poll, on_handle_closed);
    uv_close((uv_handle_t *)&ring->prepare, on_handle_closed);
}
