/* disk_writer.h - The writer thread, a serial work queue that writes and syncs the log.
 *
 * The thread reports completions to the event loop through an eventfd. uv_async_t is unsuitable,
 * because it makes the event loop spin until the sending thread has returned from uv_async_send().
 * If both threads share a CPU, the spinning delays that return. Everything except the work itself
 * runs on the loop thread. */
#ifndef KTH_NODE_STORAGE_DISK_DISK_WRITER_H
#define KTH_NODE_STORAGE_DISK_DISK_WRITER_H

#include <uv.h>

#include "node/interfaces/disk.h"
#include "node/storage/disk/disk_times.h"

struct disk_writer;

/* Starts the thread. @ended is called from @loop for each work item, in order. */
enum kth_status disk_writer_open(uv_loop_t *loop,
                                 void (*ended)(void *context, struct disk_work *work),
                                 void *context, struct disk_writer **writer_out, struct error *err);

/* Lowers the thread's priority by @nice, as nice(1) does. Call this before submitting any work. */
void disk_writer_yield(struct disk_writer *writer, int nice);

/* Queues @work. The thread calls work->run(), and the event loop then calls the @ended callback.
 * This module does not call work->done(). */
void disk_writer_run(struct disk_writer *writer, struct disk_work *work);

/* Reports the latencies of all work so far. */
void disk_writer_times(struct disk_writer *writer, struct disk_times *times_out);

/* Stops the thread, which must have no unfinished work. Calls @closed from the event loop once the
 * writer is freed. */
void disk_writer_close(struct disk_writer *writer, void (*closed)(void *context), void *context);

#endif
