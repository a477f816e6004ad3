/* disk_view.h - Two read-only disks: a dry-run view of a directory, and a single file.
 *
 * A view reads from another disk, and accepts every change but discards it. The code that opens and
 * repairs a data directory can therefore check a directory without modifying it. Reads do not see
 * the discarded writes. Not thread-safe. */
#ifndef KTH_NODE_STORAGE_DISK_DISK_VIEW_H
#define KTH_NODE_STORAGE_DISK_DISK_VIEW_H

#include "node/interfaces/disk.h"

struct disk_view;

/* Creates a view of @base, which must outlive the view. Returns NULL if allocation fails. */
struct disk_view *disk_view_new(struct disk *base);
struct disk *disk_view_disk(struct disk_view *view);

/* Runs the work that was submitted through run(). Call this before freeing the owner of that
 * work. */
void disk_view_poll(struct disk_view *view);
void disk_view_free(struct disk_view *view); /* Accepts NULL. */

/* A disk that exposes one file under the name DISK_SINGLE_NAME, whatever its real path is. It
 * supports only open, close, read and size. */
#define DISK_SINGLE_NAME "backup"

struct disk_single {
    struct disk disk;
    int fd;
};

enum kth_status disk_single_open(const char *path, struct disk_single *single_out,
                                 struct error *err);
void disk_single_close(struct disk_single *single);

#endif
