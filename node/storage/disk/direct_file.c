#include "node/storage/disk/direct_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"

#define PAGE_BYTES    4096u /* Satisfies the alignment requirement of any disk. */
#define STAGING_BYTES (256u * 1024)
#define NO_PAGE       UINT64_MAX

struct direct_file {
    int fd;
    uint8_t *staging; /* The staging buffer, followed by a copy of the last page written. */
    uint64_t page_at; /* File offset of that page, or NOWHERE if the copy may be stale. */
};

/* Takes a shared lock on the file, to protect the next process from this process's late writes.
 * When a process is killed, the kernel does not wait for its io_uring writes (io_uring/cancel.c
 * waits only for nested rings). A write can therefore complete after the next process has read the
 * file. However, a pending write keeps the file open and locked, and data_dir_open() waits for that
 * lock. */
struct direct_file *direct_file_open(int dir_fd, const char *name)
{
    struct direct_file *file = malloc(sizeof(*file));
    if (file == NULL) return NULL;
    *file = (struct direct_file){
        .fd = openat(dir_fd, name, O_RDWR | O_DIRECT | O_CLOEXEC | O_NOFOLLOW),
        .staging = aligned_alloc(PAGE_BYTES, STAGING_BYTES + PAGE_BYTES),
        .page_at = NO_PAGE,
    };
    if (file->fd >= 0 && file->staging != NULL && flock(file->fd, LOCK_SH | LOCK_NB) == 0) {
        return file;
    }
    direct_file_close(file);
    return NULL;
}

void direct_file_close(struct direct_file *file)
{
    if (file == NULL) return;
    if (file->fd >= 0) (void)close(file->fd);
    free(file->staging);
    free(file);
}

/* Loads the page at offset @at into the staging buffer. Returns false if the read fails. */
static bool page_load(struct direct_file *file, uint64_t at)
{
    if (file->page_at == at) {
        memcpy(file->staging, file->staging + STAGING_BYTES, PAGE_BYTES);
        return true;
    }
    return TEMP_FAILURE_RETRY(pread(file->fd, file->staging, PAGE_BYTES, (off_t)at)) == PAGE_BYTES;
}

/* Caches the last page of the @size staged bytes that were written at offset @at. */
static void page_keep(struct direct_file *file, uint64_t at, size_t size)
{
    memcpy(file->staging + STAGING_BYTES, file->staging + size - PAGE_BYTES, PAGE_BYTES);
    file->page_at = at + size - PAGE_BYTES;
}

/* Writes the first @size bytes of the staging buffer at offset @at. */
static enum direct_result staging_write(struct direct_file *file, uint64_t at, size_t size)
{
    KTH_ASSERT(size > 0 && size % PAGE_BYTES == 0);
    file->page_at = NO_PAGE;
    ssize_t n = TEMP_FAILURE_RETRY(pwrite(file->fd, file->staging, size, (off_t)at));
    if (n < 0 && errno != EINVAL) return DIRECT_FAILED;
    if (n != (ssize_t)size) return DIRECT_UNSUPPORTED; /* A buffered write will report the error. */
    page_keep(file, at, size);
    return DIRECT_WRITTEN;
}

enum direct_result direct_file_write(struct direct_file *file, uint64_t offset,
                                     const struct slice *pieces, size_t piece_count)
{
    size_t filled = offset % PAGE_BYTES;
    uint64_t at = offset - filled;
    uint64_t end = offset;
    for (size_t i = 0; i < piece_count; i++) {
        end += pieces[i].size;
    }
    if (end % PAGE_BYTES != 0 || (filled > 0 && !page_load(file, at))) {
        file->page_at = NO_PAGE; /* The caller's buffered write will change the page. */
        return DIRECT_UNSUPPORTED;
    }
    for (size_t i = 0; i < piece_count; i++) {
        struct slice left = pieces[i];
        while (left.size > 0) {
            size_t part = left.size < STAGING_BYTES - filled ? left.size : STAGING_BYTES - filled;
            memcpy(file->staging + filled, left.data, part);
            left = slice_of(left.data + part, left.size - part);
            filled += part;
            if (filled < STAGING_BYTES && at + filled < end) continue;
            enum direct_result result = staging_write(file, at, filled);
            if (result != DIRECT_WRITTEN) return result;
            at += filled;
            filled = 0;
        }
    }
    return DIRECT_WRITTEN;
}

bool direct_file_begin(struct direct_file *file, uint64_t offset, const struct slice *pieces,
                       size_t piece_count, struct direct_write *write_out)
{
    size_t filled = offset % PAGE_BYTES;
    uint64_t at = offset - filled;
    size_t size = filled;
    for (size_t i = 0; i < piece_count; i++) {
        size += pieces[i].size;
    }
    if (size % PAGE_BYTES != 0 || size > STAGING_BYTES) return false;
    if (filled > 0 && (file->page_at != at || !page_load(file, at))) return false;
    file->page_at = NO_PAGE;
    for (size_t i = 0; i < piece_count; i++) {
        if (pieces[i].size > 0) memcpy(file->staging + filled, pieces[i].data, pieces[i].size);
        filled += pieces[i].size;
    }
    *write_out = (struct direct_write){
        .fd = file->fd, .from = file->staging, .size = (uint32_t)size, .at = at};
    return true;
}

void direct_file_end(struct direct_file *file, const struct direct_write *write, bool is_written)
{
    if (is_written) page_keep(file, write->at, write->size);
}
