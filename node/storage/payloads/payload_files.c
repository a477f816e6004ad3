#include "node/storage/payloads/payload_files.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/storage/identity.h"
#include "node/storage/marker_file.h"

#define REMOVE_MAX 64u /* Maximum number of files removed per listing of the directory. */

void payload_file_name(uint64_t number, char name_out[DISK_NAME_MAX])
{
    (void)snprintf(name_out, DISK_NAME_MAX, PAYLOAD_FILE_PREFIX "%016llx",
                   (unsigned long long)number);
}

static bool name_parse(const char *name, uint64_t *number_out)
{
    char same[DISK_NAME_MAX];
    if (strncmp(name, PAYLOAD_FILE_PREFIX, strlen(PAYLOAD_FILE_PREFIX)) != 0) return false;
    uint64_t number = strtoull(name + strlen(PAYLOAD_FILE_PREFIX), NULL, 16);
    payload_file_name(number, same);
    if (strcmp(name, same) != 0) return false;
    *number_out = number;
    return true;
}

void payload_files_close(struct payload_files *files)
{
    if (files->file != NULL) files->dir.disk->ops->close(files->file);
    files->file = NULL;
    files->is_dirty = false;
}

static enum kth_status file_sync(struct payload_files *files, struct error *err)
{
    if (!files->is_dirty) return KTH_OK;
    files->is_dirty = false;
    return files->dir.disk->ops->sync(files->file, err);
}

/* Opens the file that holds @address, after syncing and closing the previous file. With
 * DISK_OPEN_CREATE in @flags, creates the file if it is missing. */
static enum kth_status file_select(struct payload_files *files, uint64_t address, int flags,
                                   struct error *err)
{
    struct disk *disk = files->dir.disk;
    char name[DISK_NAME_MAX];
    uint64_t number = address / files->dir.file_bytes;
    bool writes = (flags & DISK_OPEN_WRITE) != 0;
    if (files->file != NULL && files->number == number && (files->is_writable || !writes)) {
        return KTH_OK;
    }
    enum kth_status status = file_sync(files, err);
    payload_files_close(files);
    if (status != KTH_OK) return status;
    files->number = number;
    files->is_writable = writes;
    payload_file_name(number, name);
    int existing = flags & ~DISK_OPEN_CREATE;
    status = disk->ops->open(disk, name, existing, &files->file, err);
    if (status != KTH_ERR_NOT_FOUND || flags == existing) return status;
    status = disk->ops->open(disk, name, flags, &files->file, err);
    /* Another thread may have created the file in the meantime. */
    return status == KTH_ERR_EXISTS ? disk->ops->open(disk, name, existing, &files->file, err)
                                    : status;
}

/* Returns how many of the @size bytes at @address are in the same file as the first byte. */
static uint64_t size_in_file(const struct payload_files *files, uint64_t address, uint64_t size)
{
    uint64_t left = files->dir.file_bytes - address % files->dir.file_bytes;
    return size < left ? size : left;
}

enum kth_status payload_files_read(struct payload_files *files, uint64_t address, uint8_t *to,
                                   size_t size, struct error *err)
{
    const struct disk_ops *ops = files->dir.disk->ops;
    enum kth_status status = KTH_OK;
    for (size_t done = 0; done < size && status == KTH_OK;) {
        uint64_t at = address + done;
        size_t part = (size_t)size_in_file(files, at, size - done);
        status = file_select(files, at, DISK_OPEN_READ, err);
        if (status == KTH_OK) {
            status = ops->read(files->file, at % files->dir.file_bytes, to + done, part, err);
        }
        done += part;
    }
    return status;
}

void payload_files_read_ahead(struct payload_files *files, uint64_t address, uint64_t size)
{
    const struct disk_ops *ops = files->dir.disk->ops;
    struct error ignored;
    if (file_select(files, address, DISK_OPEN_READ, &ignored) != KTH_OK) return;
    ops->read_ahead(files->file, address % files->dir.file_bytes, size);
}

enum kth_status payload_files_load(struct payload_files *files, const struct payload_ref *ref,
                                   uint8_t *to, struct error *err)
{
    enum kth_status status = payload_files_read(files, ref->address, to, ref->size, err);
    if (status == KTH_ERR_NOMEM) return status;
    if (status == KTH_OK && payload_ref_matches(ref, slice_of(to, ref->size))) return KTH_OK;
    return error_set(err, KTH_ERR_CORRUPT, "the payload at address %llu is damaged",
                     (unsigned long long)ref->address);
}

/* ---- Writing ---- */

static bool is_unreadable(const struct payload_files *files, uint64_t offset)
{
    struct error ignored;
    uint8_t byte;
    return files->dir.disk->ops->read(files->file, offset, &byte, 1, &ignored) == KTH_ERR_IO;
}

/* Zeroes the block at @offset of the open file if it is unreadable, which makes the disk remap the bad
 * sector. Returns the status of that write, or KTH_ERR_NOT_FOUND if the block is not bad. */
static enum kth_status block_erase(struct payload_files *files, uint64_t offset, struct error *err)
{
    static const uint8_t zeros[DISK_BLOCK_BYTES];
    const struct slice block = slice_of(zeros, sizeof(zeros));
    const struct disk_ops *ops = files->dir.disk->ops;
    uint64_t address = files->number * files->dir.file_bytes + offset;
    if (!is_unreadable(files, offset)) return KTH_ERR_NOT_FOUND;
    /* An outage of the whole device also hides intact blocks, so first check that a sync works. */
    enum kth_status status = marker_create(files->dir.disk, MARKER_PROBE, err);
    if (status == KTH_OK) status = marker_remove(files->dir.disk, MARKER_PROBE, err);
    if (status != KTH_OK) return status;
    if (!is_unreadable(files, offset)) return KTH_ERR_NOT_FOUND;
    address_range_extend(&files->erased, (struct address_range){address, address + block.size});
    return ops->write(files->file, offset, &block, 1, err);
}

/* Erases the unreadable blocks that may have failed a write from @begin up to @end. Returns KTH_ERR_IO
 * and keeps @err if there are none. */
static enum kth_status blocks_erase(struct payload_files *files, uint64_t begin, uint64_t end,
                                    struct error *err)
{
    uint64_t size = 0;
    enum kth_status status = files->dir.disk->ops->size(files->file, &size, err);
    if (status != KTH_OK) return status;
    /* A write beyond the end of a file also pads the file's last block. */
    if (begin > size) begin = size;
    if (end > size) end = size;
    enum kth_status result = KTH_ERR_IO;
    for (uint64_t at = begin - begin % DISK_BLOCK_BYTES; at < end; at += DISK_BLOCK_BYTES) {
        status = block_erase(files, at, err);
        if (status == KTH_ERR_NOT_FOUND) continue;
        if (status != KTH_OK) return status;
        result = KTH_OK;
    }
    return result;
}

static enum kth_status file_write(struct payload_files *files, uint64_t offset, struct slice bytes,
                                  struct error *err)
{
    /* Keeps a thread from erasing a block that another thread has just rewritten. */
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    const struct disk_ops *ops = files->dir.disk->ops;
    files->is_dirty = true;
    (void)pthread_mutex_lock(&mutex);
    enum kth_status status = ops->write(files->file, offset, &bytes, 1, err);
    if (status == KTH_ERR_IO) {
        status = blocks_erase(files, offset, offset + bytes.size, err);
        if (status == KTH_OK) status = ops->write(files->file, offset, &bytes, 1, err);
    }
    (void)pthread_mutex_unlock(&mutex);
    return status;
}

enum kth_status payload_files_write(struct payload_files *files, uint64_t address,
                                    struct slice bytes, struct error *err)
{
    const struct disk_ops *ops = files->dir.disk->ops;
    enum kth_status status = KTH_OK;
    for (size_t done = 0; done < bytes.size && status == KTH_OK;) {
        uint64_t at = address + done;
        struct slice part =
            slice_of(bytes.data + done, (size_t)size_in_file(files, at, bytes.size - done));
        status = file_select(files, at, DISK_OPEN_WRITE | DISK_OPEN_CREATE, err);
        if (status == KTH_OK) status = file_write(files, at % files->dir.file_bytes, part, err);
        /* XFS preallocates up to a file's size after the end of a growing file, and holds that space
         * for minutes. Truncating a complete file to its own size releases the space. */
        if (status == KTH_OK && (at + part.size) % files->dir.file_bytes == 0) {
            status = ops->truncate(files->file, files->dir.file_bytes, err);
        }
        done += part.size;
    }
    return status;
}

enum kth_status payload_files_sync(struct payload_files *files, struct error *err)
{
    struct disk *disk = files->dir.disk;
    enum kth_status status = file_sync(files, err);
    /* Sync the directory even if this handle created no file, because another thread may have. */
    return status == KTH_OK ? disk->ops->sync_dir(disk, err) : status;
}

/* ---- Discarding ---- */

struct listing {
    uint64_t begin; /* The file numbers from `begin` up to `end` are collected. */
    uint64_t end;
    uint64_t numbers[REMOVE_MAX];
    size_t count;
};

static void collect_name(void *context, const char *name)
{
    struct listing *listing = context;
    uint64_t number;
    if (!name_parse(name, &number) || number < listing->begin || number >= listing->end) return;
    if (listing->count < REMOVE_MAX) listing->numbers[listing->count++] = number;
}

/* Removes the files from number @begin up to @end. Most of them are usually gone already, so the
 * directory is listed instead of trying each name. */
static enum kth_status files_remove(struct disk *disk, uint64_t begin, uint64_t end,
                                    struct error *err)
{
    struct listing listing = {.begin = begin, .end = end};
    enum kth_status status;
    do {
        listing.count = 0;
        status = disk->ops->list(disk, collect_name, &listing, err);
        for (size_t i = 0; i < listing.count && status == KTH_OK; i++) {
            char name[DISK_NAME_MAX];
            payload_file_name(listing.numbers[i], name);
            status = disk->ops->remove(disk, name, err);
            if (status == KTH_ERR_NOT_FOUND) status = KTH_OK; /* Two sweeps can run at once. */
        }
    } while (status == KTH_OK && listing.count == REMOVE_MAX);
    return status;
}

/* Punches a hole from @begin up to @end, which must be in one file. */
static enum kth_status hole_punch(struct payload_files *files, uint64_t begin, uint64_t end,
                                  struct error *err)
{
    if (begin >= end) return KTH_OK;
    enum kth_status status = file_select(files, begin, DISK_OPEN_WRITE, err);
    if (status != KTH_OK) return status == KTH_ERR_NOT_FOUND ? KTH_OK : status;
    return files->dir.disk->ops->discard(files->file, begin % files->dir.file_bytes, end - begin,
                                         err);
}

enum kth_status payload_files_discard(struct payload_files *files, uint64_t begin, uint64_t end,
                                      struct error *err)
{
    uint64_t file_bytes = files->dir.file_bytes;
    uint64_t first = (begin + file_bytes - 1) / file_bytes; /* The first whole file. */
    uint64_t last = end / file_bytes;                       /* The file after the last whole one. */
    if (first > last) return hole_punch(files, begin, end, err);
    enum kth_status status = KTH_OK;
    if (first < last) status = files_remove(files->dir.disk, first, last, err);
    if (status == KTH_OK) status = hole_punch(files, begin, first * file_bytes, err);
    return status == KTH_OK ? hole_punch(files, last * file_bytes, end, err) : status;
}

/* ---- Measuring ---- */

struct measurement {
    struct disk *disk;
    uint64_t bytes;
};

static void measure_file(void *context, const char *name)
{
    struct measurement *sum = context;
    uint64_t number;
    if (name_parse(name, &number)) sum->bytes += sum->disk->ops->allocated_bytes(sum->disk, name);
}

enum kth_status payload_files_measure(struct disk *disk, uint64_t *bytes_out, struct error *err)
{
    struct measurement sum = {.disk = disk};
    enum kth_status status = disk->ops->list(disk, measure_file, &sum, err);
    if (status == KTH_OK) *bytes_out = sum.bytes;
    return status;
}
