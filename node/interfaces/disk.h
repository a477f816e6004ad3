/* disk.h - files as the replica needs them: a vtable with two makers, real files (storage/disk_uv)
 * and the simulator's virtual disk.
 *
 * All names are plain file names inside one data folder. The synchronous calls may be made from the
 * loop (at start, and for the few things that must be durable before anything else happens), and
 * from work that disk_run() put on another thread; one file is used by one thread at a time.
 * Errors: KTH_ERR_NOSPACE the disk is full, KTH_ERR_NOT_FOUND, KTH_ERR_EXISTS, KTH_ERR_IO anything
 * else; with words in @err. A failed sync is never tried again: its file's content is unknown. */
#ifndef KTH_NODE_INTERFACES_DISK_H
#define KTH_NODE_INTERFACES_DISK_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"
#include "rpc/net/error.h"

struct disk;
struct disk_file;

#define DISK_NAME_MAX 64 /* bytes of a file name, its NUL included */

#define DISK_OPEN_READ   1 /* must exist */
#define DISK_OPEN_WRITE  2 /* for reading and writing; must exist */
#define DISK_OPEN_CREATE 4 /* with DISK_OPEN_WRITE: make it, must not exist; 0600 */
#define DISK_OPEN_LOG    8 /* with DISK_OPEN_WRITE: written in order, and hardly ever read again */

/* Where work runs. Work of the writer lane runs in order, one at a time, on a thread of its own; work
 * of the pool lane runs beside it and beside other work of the pool. */
enum disk_lane { DISK_LANE_WRITER, DISK_LANE_POOL };

/* One piece of work: run() on another thread, then done() on the loop. The caller owns it and must
 * leave it alone in between; it may be submitted again from done(). */
struct disk_work {
    void (*run)(struct disk_work *work);
    void (*done)(struct disk_work *work);
    void *context;     /* the caller's */
    void *reserved[7]; /* the disk's */
    bool yields; /* it leaves the processor to others: long work of the pool lane, one at a time */
};

/* A write to the log, and its sync. The caller fills in all but the last two, and leaves the bytes alone until
 * work.done(). */
struct disk_append {
    struct disk_work work; /* run() does the same with write() and sync(), and sets the last two */
    struct disk_file *file;
    uint64_t offset;
    struct slice pieces[2];
    enum kth_status status; /* as of write() and sync(), for work.done() */
    struct error err;
};

struct disk_ops {
    enum kth_status (*open)(struct disk *disk, const char *name, int flags,
                            struct disk_file **file_out, struct error *err);
    void (*close)(struct disk_file *file); /* NULL is fine; says nothing about durability */
    /* All @size bytes or an error: reading past the end is KTH_ERR_FORMAT. */
    enum kth_status (*read)(struct disk_file *file, uint64_t offset, void *to, size_t size,
                            struct error *err);
    enum kth_status (*write)(struct disk_file *file, uint64_t offset, const struct slice *pieces,
                             size_t piece_count, struct error *err);
    enum kth_status (*sync)(struct disk_file *file, struct error *err); /* fdatasync */
    /* Takes space for the first @size bytes of a new file, so that a disk or a quota without room says so before they
     * are written. KTH_OK also where a file system cannot do that. */
    enum kth_status (*reserve)(struct disk_file *file, uint64_t size, struct error *err);
    enum kth_status (*size)(struct disk_file *file, uint64_t *size_out, struct error *err);
    enum kth_status (*truncate)(struct disk_file *file, uint64_t size, struct error *err);
    enum kth_status (*rename)(struct disk *disk, const char *from, const char *to,
                              struct error *err); /* replaces @to */
    enum kth_status (*remove)(struct disk *disk, const char *name, struct error *err);
    enum kth_status (*sync_dir)(struct disk *disk, struct error *err);
    /* Calls @each with every file name, in byte order. */
    enum kth_status (*list)(struct disk *disk, void (*each)(void *context, const char *name),
                            void *context, struct error *err);
    enum kth_status (*free_bytes)(struct disk *disk, uint64_t *bytes_out, struct error *err);
    void (*run)(struct disk *disk, enum disk_lane lane, struct disk_work *work);
    /* As run() in the writer's lane. But a disk that can write without another thread does it itself, and does not call
     * work.run(). */
    void (*append)(struct disk *disk, struct disk_append *append);
};

struct disk { /* first member of every maker's struct */
    const struct disk_ops *ops;
    atomic_bool
        stops; /* its replica does: work on whole snapshots ends half-way, with KTH_ERR_CLOSED */
};

#endif
