/* disk_ring.h - writes that the kernel makes while the loop goes on (io_uring): no other thread has to be woken for
 * them, which costs more than the write.
 *
 * Containers and hardened systems often forbid it; then there is no ring, and the writer thread does it all. A write is
 * durable when it has ended well (RWF_DSYNC). Loop thread only. */
#ifndef KTH_NODE_STORAGE_DISK_DISK_RING_H
#define KTH_NODE_STORAGE_DISK_DISK_RING_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "rpc/net/error.h"

struct disk_ring;

#define RING_WRITES_MAX 8u /* at once */

struct ring_write {
    int fd;
    const void *from; /* stays as it is until done() */
    uint32_t size;
    uint64_t at;
    /* @result: the bytes that are durable, or a negative errno. */
    void (*done)(struct ring_write *write, int result);
    void *context;
};

/* KTH_ERR_REFUSED: the system does not have it, or forbids it; with words. */
enum kth_status disk_ring_open(uv_loop_t *loop, struct disk_ring **ring_out, struct error *err);

/* It leaves with the next disk_ring_submit(), which the end of the loop's turn calls, too. False: there are too many. */
bool disk_ring_write(struct disk_ring *ring, struct ring_write *write);
void disk_ring_submit(struct disk_ring *ring);

/* Requires: all writes are done. @closed is called from the loop when it is gone. */
void disk_ring_close(struct disk_ring *ring, void (*closed)(void *context), void *context);

#endif
