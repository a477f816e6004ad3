/* direct_file.h - writes that go around the page cache: for the log, which is written once and hardly
 * ever read. Its bytes are copied once instead of twice, and push nothing else out of memory.
 *
 * Such writes must be whole pages, at memory that is aligned. So all of it goes through a small buffer, and
 * the last page is kept: the next write mostly begins in its middle. What is written so is durable after
 * an fdatasync() of any descriptor of the file, like everything else. One thread at a time.
 *
 * The same can be had without waiting: direct_file_begin() says what somebody else is to write. */
#ifndef KTH_NODE_STORAGE_DISK_DIRECT_FILE_H
#define KTH_NODE_STORAGE_DISK_DIRECT_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/bytes.h"

struct direct_file;

enum direct_result {
    DIRECT_WRITTEN,
    DIRECT_NOT,    /* it cannot be written so; a usual write of all of it can */
    DIRECT_FAILED, /* errno says why */
};

/* Opens the file @name of the folder once more. NULL: the file system has no such writes, or no memory. */
struct direct_file *direct_file_open(int dir_fd, const char *name);
void direct_file_close(struct direct_file *file); /* NULL is fine */

enum direct_result direct_file_write(struct direct_file *file, uint64_t offset,
                                     const struct slice *pieces, size_t piece_count);

struct direct_write {
    int fd;
    const uint8_t *from; /* stays as it is until direct_file_end() */
    uint32_t size;
    uint64_t at;
};

/* False: such a write has to be made with direct_file_write(), for it is too long, no whole pages, or begins in a page
 * that would have to be read. */
bool direct_file_begin(struct direct_file *file, uint64_t offset, const struct slice *pieces,
                       size_t piece_count, struct direct_write *write_out);
void direct_file_end(struct direct_file *file, const struct direct_write *write, bool is_written);

#endif
