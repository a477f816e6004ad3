#include "node/storage/disk/disk_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "node/storage/disk/data_dir.h"
#include "raft_fsm/base/assert.h"

#define PIECES_MAX 64u /* Maximum number of buffers per pwritev() call. */

enum kth_status disk_failed(struct error *err, int number, const char *what, const char *name)
{
    enum kth_status status = KTH_ERR_IO;
    if (number == EFBIG) {
        (void)error_set(err, status,
                        "cannot %s '%s': the file size limit was reached; raise ulimit -f or "
                        "systemd's LimitFSIZE",
                        what, name);
    } else {
        (void)error_sys(err, number, "cannot %s '%s'", what, name);
    }
    if (number == ENOSPC || number == EDQUOT) status = KTH_ERR_NOSPACE;
    if (number == ENOENT) status = KTH_ERR_NOT_FOUND;
    if (number == EEXIST) status = KTH_ERR_EXISTS;
    /* These errors are transient. After a failed write or sync, however, data may be lost. */
    bool is_harmless = strcmp(what, "open") == 0 || strcmp(what, "read") == 0;
    if (number == EMFILE || number == ENFILE || (number == ENOMEM && is_harmless)) {
        status = KTH_ERR_NOMEM;
    }
    err->status = status;
    return status;
}

enum kth_status file_failed(const struct disk_file *file, struct error *err, int number,
                            const char *what)
{
    char link[32];
    char path[PATH_MAX];
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", file->fd);
    ssize_t size = readlink(link, path, sizeof(path) - 1);
    if (size < 0) return disk_failed(err, number, what, file->name); /* /proc is not mounted. */
    path[size] = '\0';
    const char *slash = strrchr(path, '/');
    return disk_failed(err, number, what, slash == NULL ? path : slash + 1);
}

enum kth_status file_open(struct fd_reserve *reserve, const char *name, int flags,
                          struct disk_file **file_out, struct error *err)
{
    KTH_ASSERT(strlen(name) < DISK_NAME_MAX);
    /* O_NONBLOCK keeps a FIFO from blocking the open. */
    int how = O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK;
    how |= (flags & DISK_OPEN_WRITE) != 0 ? O_RDWR : O_RDONLY;
    if ((flags & DISK_OPEN_CREATE) != 0) how |= O_CREAT | O_EXCL;
    struct disk_file *file = malloc(sizeof(*file));
    if (file == NULL) {
        return error_set(err, KTH_ERR_NOMEM, "out of memory while opening '%s'", name);
    }
    memcpy(file->name, name, strlen(name) + 1);
    file->reserve = reserve;
    file->watch = NULL;
    file->fd = fd_reserve_open(reserve, name, how);
    if (file->fd < 0) {
        int number = errno;
        free(file);
        return disk_failed(err, number, "open", name);
    }
    if ((flags & DISK_OPEN_CREATE) != 0) data_dir_adopt(reserve->dir_fd, file->fd);
    file->synced = false;
    file->direct = (flags & DISK_OPEN_LOG) != 0 ? direct_file_open(reserve->dir_fd, name) : NULL;
    *file_out = file;
    return KTH_OK;
}

void file_close(struct disk_file *file)
{
    if (file == NULL) return;
    if (file->watch != NULL) disk_watch_closing(file->watch, file->fd);
    direct_file_close(file->direct);
    fd_reserve_close(file->reserve, file->fd);
    free(file);
}

/* Works like pread(), but bypasses the page cache and stops at the end of a block. The cache reads up
 * to 2 MiB as a unit, so one bad sector also hides the intact blocks around it. */
static ssize_t read_uncached(int fd, uint8_t *to, size_t size, uint64_t offset)
{
    alignas(DISK_BLOCK_BYTES) uint8_t block[DISK_BLOCK_BYTES];
    size_t skip = offset % DISK_BLOCK_BYTES;
    int flags = fcntl(fd, F_GETFL);
    ssize_t n = -1;
    if (flags >= 0 && fcntl(fd, F_SETFL, flags | O_DIRECT) == 0) {
        n = TEMP_FAILURE_RETRY(pread(fd, block, sizeof(block), (off_t)(offset - skip)));
        (void)fcntl(fd, F_SETFL, flags);
    }
    if (n < 0) {
        errno = EIO;
        return -1;
    }
    if ((size_t)n <= skip) return 0;
    if (size > (size_t)n - skip) size = (size_t)n - skip;
    memcpy(to, block + skip, size);
    return (ssize_t)size;
}

enum kth_status file_read(struct disk_file *file, uint64_t offset, void *to, size_t size,
                          struct error *err)
{
    uint8_t *at = to;
    bool cache_failed = false;
    while (size > 0) {
        ssize_t n = cache_failed ? -1 : pread(file->fd, at, size, (off_t)offset);
        if (n < 0 && (cache_failed || errno == EIO)) {
            cache_failed = true;
            n = read_uncached(file->fd, at, size, offset);
        }
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) return file_failed(file, err, errno, "read");
        if (n == 0) {
            return error_set(err, KTH_ERR_FORMAT,
                             "unexpected end of file in '%s' at byte %llu: the file is truncated",
                             file->name, (unsigned long long)offset);
        }
        at += n;
        offset += (uint64_t)n;
        size -= (size_t)n;
    }
    return KTH_OK;
}

void file_read_ahead(struct disk_file *file, uint64_t offset, uint64_t size)
{
    /* Linux limits each call to the device's read-ahead window, which is 128 KiB by default. */
    const uint64_t window = 128ull * 1024;
    for (uint64_t done = 0; done < size; done += window) {
        uint64_t part = size - done < window ? size - done : window;
        (void)posix_fadvise(file->fd, (off_t)(offset + done), (off_t)part, POSIX_FADV_WILLNEED);
    }
}

/* Converts up to PIECES_MAX pieces to iovecs, skipping @skip bytes of the first piece. Returns the
 * number of iovecs. */
static size_t pieces_take(const struct slice *pieces, size_t count, size_t skip, struct iovec *to)
{
    size_t taken = 0;
    while (taken < count && taken < PIECES_MAX) {
        /* The union casts away const. The kernel only reads from iov_base. */
        union {
            const uint8_t *from;
            void *base;
        } data = {.from = pieces[taken].data};
        to[taken] = (struct iovec){.iov_base = data.base, .iov_len = pieces[taken].size};
        if (taken == 0 && skip > 0) {
            data.from += skip;
            to[0] = (struct iovec){.iov_base = data.base, .iov_len = pieces[0].size - skip};
        }
        taken++;
    }
    return taken;
}

/* Repeats a write that has failed with EIO, up to the end of its first block, if the page cache cannot
 * load that part of the file. btrfs loads a whole unit of the cache before a write, and so fails on a
 * bad sector nearby. A short write to an empty cache gets a unit of one block. Works like pwrite(). */
static ssize_t write_evicting(int fd, struct iovec from, uint64_t offset)
{
    size_t block_rest = DISK_BLOCK_BYTES - offset % DISK_BLOCK_BYTES;
    off_t size = lseek(fd, 0, SEEK_END);
    uint8_t byte;
    if (size <= 0 || pread(fd, &byte, 1, (off_t)offset < size ? (off_t)offset : size - 1) >= 0) {
        errno = EIO;
        return -1;
    }
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    if (from.iov_len > block_rest) from.iov_len = block_rest;
    return pwritev(fd, &from, 1, (off_t)offset);
}

static enum kth_status write_cached(struct disk_file *file, uint64_t offset,
                                    const struct slice *pieces, size_t piece_count,
                                    struct error *err)
{
    struct iovec to[PIECES_MAX];
    size_t skip = 0; /* Bytes of the first piece that are already written. */
    for (;;) {
        while (piece_count > 0 && pieces[0].size == skip) {
            pieces++;
            piece_count--;
            skip = 0;
        }
        if (piece_count == 0) return KTH_OK;
        size_t count = pieces_take(pieces, piece_count, skip, to);
        ssize_t n = pwritev(file->fd, to, (int)count, (off_t)offset);
        if (n < 0 && errno == EIO) n = write_evicting(file->fd, to[0], offset);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) return file_failed(file, err, n < 0 ? errno : EIO, "write");
        offset += (uint64_t)n;
        size_t left = (size_t)n + skip;
        while (piece_count > 0 && left >= pieces[0].size) {
            left -= pieces[0].size;
            pieces++;
            piece_count--;
        }
        skip = left;
    }
}

enum kth_status file_write(struct disk_file *file, uint64_t offset, const struct slice *pieces,
                           size_t piece_count, struct error *err)
{
    enum direct_result result = DIRECT_UNSUPPORTED;
    if (file->direct != NULL) {
        result = direct_file_write(file->direct, offset, pieces, piece_count);
    }
    if (result == DIRECT_WRITTEN) return KTH_OK;
    if (result == DIRECT_FAILED) return file_failed(file, err, errno, "write");
    file->synced = false;
    return write_cached(file, offset, pieces, piece_count, err);
}

enum kth_status file_sync(struct disk_file *file, struct error *err)
{
    file->synced = TEMP_FAILURE_RETRY(fdatasync(file->fd)) == 0;
    return file->synced ? KTH_OK : file_failed(file, err, errno, "sync");
}

enum kth_status file_reserve(struct disk_file *file, uint64_t size, struct error *err)
{
    if (TEMP_FAILURE_RETRY(fallocate(file->fd, 0, 0, (off_t)size)) == 0) return KTH_OK;
    bool is_known = errno != EOPNOTSUPP && errno != ENOSYS;
    return is_known ? file_failed(file, err, errno, "allocate space for") : KTH_OK;
}

enum kth_status file_size(struct disk_file *file, uint64_t *size_out, struct error *err)
{
    struct stat info;
    if (fstat(file->fd, &info) != 0) return file_failed(file, err, errno, "read the size of");
    if (!S_ISREG(info.st_mode)) {
        return error_set(err, KTH_ERR_IO, "'%s' is not a regular file", file->name);
    }
    *size_out = (uint64_t)info.st_size;
    return KTH_OK;
}

uint64_t file_written_end(struct disk_file *file, uint64_t size)
{
    for (off_t end = 0; (uint64_t)end < size;) {
        off_t data = lseek(file->fd, end, SEEK_DATA);
        if (data < 0 && errno == ENXIO) {
            /* Cached pages count as data, so read-ahead would move the end at each start. */
            (void)posix_fadvise(file->fd, 0, 0, POSIX_FADV_RANDOM);
            return (uint64_t)end;
        }
        if (data < end) break;
        end = lseek(file->fd, data, SEEK_HOLE);
        if (end <= data) break;
    }
    return size;
}

enum kth_status file_truncate(struct disk_file *file, uint64_t size, struct error *err)
{
    if (TEMP_FAILURE_RETRY(ftruncate(file->fd, (off_t)size)) == 0) return KTH_OK;
    return file_failed(file, err, errno, "truncate");
}

enum kth_status file_discard(struct disk_file *file, uint64_t offset, uint64_t size,
                             struct error *err)
{
    off_t begin = (off_t)((offset + DISK_BLOCK_BYTES - 1) / DISK_BLOCK_BYTES * DISK_BLOCK_BYTES);
    off_t end = (off_t)((offset + size) / DISK_BLOCK_BYTES * DISK_BLOCK_BYTES);
    if (begin >= end) return KTH_OK;
    /* Punching a hole writes to the file system's journal, even if the range is a hole already. */
    off_t data = lseek(file->fd, begin, SEEK_DATA);
    if (data >= end || (data < 0 && errno == ENXIO)) return KTH_OK;
    int mode = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
    if (TEMP_FAILURE_RETRY(fallocate(file->fd, mode, begin, end - begin)) == 0) return KTH_OK;
    if (errno != EOPNOTSUPP && errno != ENOSYS) {
        return file_failed(file, err, errno, "punch a hole in");
    }
    return error_set(err, KTH_ERR_REFUSED, "the file system cannot punch holes in '%s'",
                     file->name);
}
