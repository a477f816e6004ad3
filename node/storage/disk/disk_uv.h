/* disk_uv.h - disk.h on real files: a writer thread or io_uring, libuv's pool, completions on the loop. */
#ifndef KTH_NODE_STORAGE_DISK_DISK_UV_H
#define KTH_NODE_STORAGE_DISK_DISK_UV_H

#include <uv.h>

#include "node/interfaces/disk.h"
#include "node/storage/disk/data_dir.h"
#include "node/storage/disk/disk_times.h"

struct disk_uv;

/* @dir stays the caller's and must outlive it. */
enum kth_status disk_uv_open(uv_loop_t *loop, const struct data_dir *dir, struct disk_uv **disk_out,
                             struct error *err);
struct disk *disk_uv_disk(struct disk_uv *disk);

/* Of the file system that the folder is on; 0: unknown. */
uint64_t disk_uv_bytes(struct disk_uv *disk);

/* From now on the loop itself writes the log, without the writer thread, where that can be. KTH_ERR_REFUSED: the system
 * does not let it, or it would not be safe on this file system, which @why says; all goes on as before. */
enum kth_status disk_uv_use_ring(struct disk_uv *disk, struct error *why);

bool disk_uv_has_ring(const struct disk_uv *disk);

/* Gives the kernel at once what the end of the turn would give it. */
void disk_uv_submit(struct disk_uv *disk);

/* How long writes to the log took, and whatever else the writer thread did. */
void disk_uv_times(struct disk_uv *disk, struct disk_times *times_out);

/* Waits for work in flight, ends the writer thread and then calls @closed (from the loop; may be NULL), after
 * which the memory is gone. No work may be submitted any more. */
void disk_uv_close(struct disk_uv *disk, void (*closed)(void *context), void *context);

#endif
