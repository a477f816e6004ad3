/* direct_file.h - Direct I/O (O_DIRECT) for the log, which is written once and rarely read.
 *
 * Bypassing the page cache saves one copy and does not evict other data from memory. Direct writes
 * must be whole pages from aligned memory, so all data passes through a small staging buffer. The
 * last page is cached, because the next write usually starts in the middle of that page. As with
 * ordinary writes, the data is durable after fdatasync() on any descriptor of the file.
 *
 * For asynchronous I/O, direct_file_begin() prepares a write that the caller submits. Only one
 * thread may use a file at a time. */
#ifndef KTH_NODE_STORAGE_DISK_DIRECT_FILE_H
#define KTH_NODE_STORAGE_DISK_DIRECT_FILE_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"

struct direct_file;

enum direct_result {
    DIRECT_WRITTEN,
    DIRECT_UNSUPPORTED, /* Repeat the whole write through the page cache. */
    DIRECT_FAILED,      /* errno holds the reason. */
};

/* Opens a second descriptor for @name, for direct I/O. Returns NULL if the file system does not
 * support direct I/O or allocation fails. */
struct direct_file *direct_file_open(int dir_fd, const char *name);
void direct_file_close(struct direct_file *file); /* Accepts NULL. */

enum direct_result direct_file_write(struct direct_file *file, uint64_t offset,
                                     const struct slice *pieces, size_t piece_count);

struct direct_write {
    int fd;
    const uint8_t *from; /* Unchanged until direct_file_end(). */
    uint32_t size;
    uint64_t at;
};

/* Prepares an asynchronous write in @write_out. Returns false if the write is too long, does not
 * end on a page boundary, or starts in a page that is not cached. Use direct_file_write() in that
 * case. */
bool direct_file_begin(struct direct_file *file, uint64_t offset, const struct slice *pieces,
                       size_t piece_count, struct direct_write *write_out);
void direct_file_end(struct direct_file *file, const struct direct_write *write, bool is_written);

#endif
