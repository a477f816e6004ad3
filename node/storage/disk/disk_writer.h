/* disk_writer.h - the thread that writes and syncs the log: one work after the other, and the loop hears of
 * each that has ended.
 *
 * The loop is woken through an eventfd of ours. libuv's own way to wake a loop has it spin until the
 * thread that sent has left the call, and that thread waits for the processor that the loop is on.
 * All but the work itself belongs to the loop thread. */
#ifndef KTH_NODE_STORAGE_DISK_DISK_WRITER_H
#define KTH_NODE_STORAGE_DISK_DISK_WRITER_H

#include <uv.h>

#include "node/interfaces/disk.h"
#include "node/storage/disk/disk_times.h"

struct disk_writer;

/* @ended is called from @loop for each work, in order. */
enum kth_status disk_writer_open(uv_loop_t *loop,
                                 void (*ended)(void *context, struct disk_work *work),
                                 void *context, struct disk_writer **writer_out, struct error *err);

/* Before its first work: its thread is to leave the processor to others, as by nice(1). */
void disk_writer_yield(struct disk_writer *writer, int nice);

/* Calls work->run() in the thread, and then @ended; not work->done(). */
void disk_writer_run(struct disk_writer *writer, struct disk_work *work);

/* How long the works took so far. */
void disk_writer_times(struct disk_writer *writer, struct disk_times *times_out);

/* @closed is called from the loop when it is gone. Requires: all works have ended. */
void disk_writer_close(struct disk_writer *writer, void (*closed)(void *context), void *context);

#endif
