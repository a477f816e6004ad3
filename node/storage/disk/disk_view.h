/* disk_view.h - two disks that change nothing: a folder that is only looked at, and a single file.
 *
 * A view reads from another disk and takes every change without making it, so that the code which opens a
 * data folder, and mends it on the way, can be asked what it would say. What was "written" is not
 * read back. One thread. */
#ifndef KTH_NODE_STORAGE_DISK_DISK_VIEW_H
#define KTH_NODE_STORAGE_DISK_DISK_VIEW_H

#include "node/interfaces/disk.h"

struct disk_view;

/* NULL: no memory. @base outlives it. */
struct disk_view *disk_view_new(struct disk *base);
struct disk *disk_view_disk(struct disk_view *view);

/* Runs the work that was given to run() meanwhile: call it before what asked for it is freed. */
void disk_view_poll(struct disk_view *view);
void disk_view_free(struct disk_view *view); /* NULL is fine */

/* A disk with one file, which is called DISK_SINGLE_NAME there wherever it lies. It can be opened, read
 * and asked for its size, and nothing else. */
#define DISK_SINGLE_NAME "backup"

struct disk_single {
    struct disk disk;
    int fd;
};

enum kth_status disk_single_open(const char *path, struct disk_single *single_out,
                                 struct error *err);
void disk_single_close(struct disk_single *single);

#endif
