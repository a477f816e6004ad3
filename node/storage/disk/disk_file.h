/* disk_file.h - the files of disk_uv: what disk.h says of each call. */
#ifndef KTH_NODE_STORAGE_DISK_DISK_FILE_H
#define KTH_NODE_STORAGE_DISK_DISK_FILE_H

#include <stdbool.h>

#include "node/interfaces/disk.h"
#include "node/storage/disk/descriptors.h"
#include "node/storage/disk/direct_file.h"

struct disk_file {
    struct descriptors *descriptors;
    int fd;
    struct direct_file *direct; /* NULL: writes go through the page cache */
    bool synced;                /* nothing that was written waits for a sync */
    char name[DISK_NAME_MAX];   /* when it was opened */
};

/* Turns an errno into a status with words. */
enum kth_status disk_failed(struct error *err, int number, const char *what, const char *name);
/* The same for an open file, by the name that it has now: a segment of the log is named once it is made. */
enum kth_status file_failed(const struct disk_file *file, struct error *err, int number,
                            const char *what);

enum kth_status file_open(struct descriptors *descriptors, const char *name, int flags,
                          struct disk_file **file_out, struct error *err);
void file_close(struct disk_file *file);
enum kth_status file_read(struct disk_file *file, uint64_t offset, void *to, size_t size,
                          struct error *err);
enum kth_status file_write(struct disk_file *file, uint64_t offset, const struct slice *pieces,
                           size_t piece_count, struct error *err);
enum kth_status file_sync(struct disk_file *file, struct error *err);
enum kth_status file_reserve(struct disk_file *file, uint64_t size, struct error *err);
enum kth_status file_size(struct disk_file *file, uint64_t *size_out, struct error *err);
enum kth_status file_truncate(struct disk_file *file, uint64_t size, struct error *err);

#endif
