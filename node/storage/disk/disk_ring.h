/* disk_ring.h - Asynchronous durable writes through io_uring.
 *
 * Submitting from the event loop avoids waking another thread, which costs more than the write
 * itself. Writes use RWF_DSYNC, so a write is durable once it completes successfully.
 *
 * Containers and hardened systems often forbid io_uring. The writer thread then does all writes.
 * Loop thread only. */
#ifndef KTH_NODE_STORAGE_DISK_DISK_RING_H
#define KTH_NODE_STORAGE_DISK_DISK_RING_H

#include <stdint.h>
#include <uv.h>

#include "rpc/net/error.h"

struct disk_ring;

#define RING_WRITES_MAX 8u /* Maximum number of concurrent writes. */

struct ring_write {
    int fd;
    const void *from; /* Must stay unchanged until done() is called. */
    uint32_t size;
    uint64_t at;
    /* @result is the number of durable bytes, or a negative errno value. */
    void (*done)(struct ring_write *write, int result);
    void *context;
};

/* Creates a ring. Returns KTH_ERR_REFUSED, with the reason in @err, if the system lacks or forbids
 * io_uring. */
enum kth_status disk_ring_open(uv_loop_t *loop, struct disk_ring **ring_out, struct error *err);

/* Queues a write for the next disk_ring_submit(), which also runs at the end of each event-loop
 * iteration. Returns false if the queue is full. */
bool disk_ring_write(struct disk_ring *ring, struct ring_write *write);
void disk_ring_submit(struct disk_ring *ring);

/* Closes the ring, which must have no writes in flight. Calls @closed from the event loop once the
 * ring is freed. */
void disk_ring_close(struct disk_ring *ring, void (*closed)(void *context), void *context);

#endif
