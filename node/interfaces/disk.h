/* disk.h - The file interface of the replica. It has two implementations: real files
 * (storage/disk/disk_uv.h) and the simulator's virtual disk.
 *
 * All names are plain file names inside one data directory. The synchronous functions may be called
 * from background work (see run()). The event loop may also call them, at startup and for the few
 * writes that must be durable before anything else happens. Only one thread may use a file at a
 * time.
 *
 * Functions return KTH_ERR_NOSPACE if the disk is full, KTH_ERR_NOT_FOUND if a file is missing,
 * KTH_ERR_EXISTS if a file already exists, and KTH_ERR_IO for any other failure. They put a message
 * in @err. Never retry a failed sync, because the contents of the file are unknown afterwards.
 *
 * A bad sector makes its block unreadable until the whole block is overwritten or discarded. Writing
 * a part of that block fails too, because the kernel must read the rest first. */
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

#define DISK_NAME_MAX 64 /* Maximum size of a file name, including the NUL. */

#define DISK_BLOCK_BYTES 4096u /* The unit in which files are read, written and discarded. */

#define DISK_OPEN_READ   1 /* Open an existing file for reading. */
#define DISK_OPEN_WRITE  2 /* Open an existing file for reading and writing. */
#define DISK_OPEN_CREATE 4 /* With DISK_OPEN_WRITE: create a new file with mode 0600. */
#define DISK_OPEN_LOG    8 /* With DISK_OPEN_WRITE: writes are sequential and reads are rare. */

/* Selects the thread that runs background work. DISK_LANE_WRITER is a dedicated thread that runs
 * one item at a time, in order. DISK_LANE_POOL is the thread pool, which runs items
 * concurrently. */
enum disk_lane { DISK_LANE_WRITER, DISK_LANE_POOL };

/* A unit of background work. run() is called on another thread, then done() on the event loop. The
 * caller owns the struct but must not touch it until done() is called. done() may submit the work
 * again. */
struct disk_work {
    void (*run)(struct disk_work *work);
    void (*done)(struct disk_work *work);
    void *context;     /* For use by the caller. */
    void *reserved[7]; /* For use by the disk implementation. */
    /* If true, the work runs at low CPU priority. Set this only for long work in DISK_LANE_POOL.
     * Low-priority items run one at a time. */
    bool yields;
};

/* A write to the log, followed by a sync. The caller fills in every field except status and err,
 * and must not change the bytes until work.done() is called. */
struct disk_append {
    struct disk_work work; /* run() must call write() and sync(), and set status and err. */
    struct disk_file *file;
    uint64_t offset;
    struct slice pieces[2];
    enum kth_status status; /* Result of the write and the sync, for work.done(). */
    struct error err;
};

struct disk_ops {
    enum kth_status (*open)(struct disk *disk, const char *name, int flags,
                            struct disk_file **file_out, struct error *err);
    void (*close)(struct disk_file *file); /* Accepts NULL. Does not sync the file. */
    /* Reads exactly @size bytes. Returns KTH_ERR_FORMAT if the file ends earlier. */
    enum kth_status (*read)(struct disk_file *file, uint64_t offset, void *to, size_t size,
                            struct error *err);
    /* Starts loading @size bytes at @offset into the page cache. NULL if the disk has no cache. */
    void (*read_ahead)(struct disk_file *file, uint64_t offset, uint64_t size);
    enum kth_status (*write)(struct disk_file *file, uint64_t offset, const struct slice *pieces,
                             size_t piece_count, struct error *err);
    enum kth_status (*sync)(struct disk_file *file, struct error *err); /* Like fdatasync(). */
    /* Preallocates the first @size bytes of a new file, so that a full disk or an exhausted
     * quota is detected before the data is written. The file grows, and the new bytes read as zeros.
     * Returns KTH_OK and leaves the size unchanged if the file system cannot preallocate. */
    enum kth_status (*reserve)(struct disk_file *file, uint64_t size, struct error *err);
    enum kth_status (*size)(struct disk_file *file, uint64_t *size_out, struct error *err);
    /* Returns the offset from which a file of @size bytes was never written and reads as zeros, or
     * @size if that offset is unknown. May be NULL. */
    uint64_t (*written_end)(struct disk_file *file, uint64_t size);
    enum kth_status (*truncate)(struct disk_file *file, uint64_t size, struct error *err);
    /* Frees the disk space of @size bytes at @offset, whose contents are undefined afterwards. The
     * file keeps its size. Returns KTH_ERR_REFUSED if the file system cannot punch holes. */
    enum kth_status (*discard)(struct disk_file *file, uint64_t offset, uint64_t size,
                               struct error *err);
    enum kth_status (*rename)(struct disk *disk, const char *from, const char *to,
                              struct error *err); /* Replaces @to if it exists. */
    enum kth_status (*remove)(struct disk *disk, const char *name, struct error *err);
    enum kth_status (*sync_dir)(struct disk *disk, struct error *err);
    /* Calls @each with every file name, in byte order. */
    enum kth_status (*list)(struct disk *disk, void (*each)(void *context, const char *name),
                            void *context, struct error *err);
    enum kth_status (*free_bytes)(struct disk *disk, uint64_t *bytes_out, struct error *err);
    /* Returns the disk space that the file @name takes, or 0 if that is unknown. May be NULL. */
    uint64_t (*allocated_bytes)(struct disk *disk, const char *name);
    void (*run)(struct disk *disk, enum disk_lane lane, struct disk_work *work);
    /* Queues @append for the writer thread, like run() with DISK_LANE_WRITER. A disk that can write
     * asynchronously without a thread performs the write itself and does not call work.run(). */
    void (*append)(struct disk *disk, struct disk_append *append);
};

struct disk { /* The first member of each implementation's struct. */
    const struct disk_ops *ops;
    /* Set when the replica stops. Long snapshot operations then abort with KTH_ERR_CLOSED. */
    atomic_bool stops;
};

#endif
