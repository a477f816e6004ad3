/* disk_file.h - The file operations of disk_uv. node/interfaces/disk.h documents each call. */
#ifndef KTH_NODE_STORAGE_DISK_DISK_FILE_H
#define KTH_NODE_STORAGE_DISK_DISK_FILE_H

#include "node/interfaces/disk.h"
#include "node/storage/disk/direct_file.h"
#include "node/storage/disk/disk_watch.h"
#include "node/storage/disk/fd_reserve.h"

struct disk_file {
    struct fd_reserve *reserve;
    struct disk_watch *watch; /* NULL unless the log writes to the file. */
    int fd;
    struct direct_file *direct; /* NULL if writes use the page cache. */
    bool synced;                /* No written data is waiting for a sync. */
    char name[DISK_NAME_MAX];   /* The name under which the file was opened. */
};

/* Converts the errno value @number to a status, which it returns, and a message in @err. */
enum kth_status disk_failed(struct error *err, int number, const char *what, const char *name);
/* Works like disk_failed(), but reports the current name of an open file. A log segment is renamed
 * after it is opened. */
enum kth_status file_failed(const struct disk_file *file, struct error *err, int number,
                            const char *what);

enum kth_status file_open(struct fd_reserve *reserve, const char *name, int flags,
                          struct disk_file **file_out, struct error *err);
void file_close(struct disk_file *file);
enum kth_status file_read(struct disk_file *file, uint64_t offset, void *to, size_t size,
                          struct error *err);
void file_read_ahead(struct disk_file *file, uint64_t offset, uint64_t size);
enum kth_status file_write(struct disk_file *file, uint64_t offset, const struct slice *pieces,
                           size_t piece_count, struct error *err);
enum kth_status file_sync(struct disk_file *file, struct error *err);
enum kth_status file_reserve(struct disk_file *file, uint64_t size, struct error *err);
enum kth_status file_size(struct disk_file *file, uint64_t *size_out, struct error *err);
uint64_t file_written_end(struct disk_file *file, uint64_t size);
enum kth_status file_truncate(struct disk_file *file, uint64_t size, struct error *err);
enum kth_status file_discard(struct disk_file *file, uint64_t offset, uint64_t size,
                             struct error *err);

#endif
