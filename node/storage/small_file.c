#include "node/storage/small_file.h"

#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#include "raft_fsm/base/assert.h"

#define MAGIC_BYTES    8u
#define OFFSET_VERSION 8u
#define OFFSET_HASH    (SMALL_FILE_BYTES - 8u)

void small_file_init(struct small_file *file, const struct small_format *format)
{
    KTH_ASSERT(strlen(format->magic) == MAGIC_BYTES);
    memset(file, 0, sizeof(*file));
    memcpy(file->bytes, format->magic, MAGIC_BYTES);
    put_u32(file->bytes + OFFSET_VERSION, format->version);
}

void small_file_seal(struct small_file *file)
{
    put_u64(file->bytes + OFFSET_HASH, XXH3_64bits(file->bytes, OFFSET_HASH));
}

static enum kth_status read_open(struct disk *disk, struct disk_file *handle, const char *name,
                                 struct small_file *file, struct error *err)
{
    uint64_t size = 0;
    enum kth_status status = disk->ops->size(handle, &size, err);
    if (status != KTH_OK) return status;
    if (size != SMALL_FILE_BYTES) {
        return error_set(err, KTH_ERR_CORRUPT,
                         "'%s' is damaged: it is %llu bytes long instead of %u", name,
                         (unsigned long long)size, SMALL_FILE_BYTES);
    }
    return disk->ops->read(handle, 0, file->bytes, SMALL_FILE_BYTES, err);
}

enum kth_status small_file_read(struct disk *disk, const char *name,
                                const struct small_format *format, struct small_file *file_out,
                                struct error *err)
{
    KTH_ASSERT(strlen(format->magic) == MAGIC_BYTES);
    struct small_file file = {{0}};
    struct disk_file *handle = NULL;
    enum kth_status status = disk->ops->open(disk, name, DISK_OPEN_READ, &handle, err);
    if (status != KTH_OK) return status;
    status = read_open(disk, handle, name, &file, err);
    disk->ops->close(handle);
    if (status != KTH_OK) return status;
    if (memcmp(file.bytes, format->magic, MAGIC_BYTES) != 0 ||
        get_u64(file.bytes + OFFSET_HASH) != XXH3_64bits(file.bytes, OFFSET_HASH)) {
        return error_set(err, KTH_ERR_CORRUPT, "'%s' is damaged: checksum mismatch", name);
    }
    if (get_u32(file.bytes + OFFSET_VERSION) != format->version) {
        return error_set(err, KTH_ERR_VERSION,
                         "'%s' has format version %u, but this kathikond supports version %u: run "
                         "the release that wrote the file",
                         name, get_u32(file.bytes + OFFSET_VERSION), format->version);
    }
    *file_out = file;
    return KTH_OK;
}

static enum kth_status write_and_sync(struct disk *disk, const char *name, int flags,
                                      const struct small_file *file, struct error *err)
{
    struct disk_file *handle = NULL;
    struct slice piece = slice_of(file->bytes, SMALL_FILE_BYTES);
    enum kth_status status = disk->ops->open(disk, name, flags, &handle, err);
    if (status != KTH_OK) return status;
    status = disk->ops->write(handle, 0, &piece, 1, err);
    if (status == KTH_OK) status = disk->ops->sync(handle, err);
    disk->ops->close(handle);
    return status;
}

enum kth_status small_file_replace(struct disk *disk, const char *name,
                                   const struct small_file *file, struct error *err)
{
    char tmp[DISK_NAME_MAX];
    int size = snprintf(tmp, sizeof(tmp), "%s.tmp", name);
    KTH_ASSERT(size > 0 && size < (int)sizeof(tmp));
    /* A crash may have left the temporary file behind. */
    enum kth_status status = disk->ops->remove(disk, tmp, err);
    if (status != KTH_OK && status != KTH_ERR_NOT_FOUND) return status;
    status = write_and_sync(disk, tmp, DISK_OPEN_WRITE | DISK_OPEN_CREATE, file, err);
    if (status == KTH_OK) status = disk->ops->rename(disk, tmp, name, err);
    if (status == KTH_OK) status = disk->ops->sync_dir(disk, err);
    return status;
}

static bool has_bad_sector(struct disk *disk, const char *name)
{
    struct disk_file *handle = NULL;
    struct error ignored;
    uint64_t size = 0;
    uint8_t byte;
    if (disk->ops->open(disk, name, DISK_OPEN_READ, &handle, &ignored) != KTH_OK) return false;
    bool is_bad = disk->ops->size(handle, &size, &ignored) == KTH_OK &&
                  disk->ops->read(handle, 0, &byte, 1, &ignored) == KTH_ERR_IO;
    disk->ops->close(handle);
    return is_bad;
}

enum kth_status small_file_overwrite(struct disk *disk, const char *name,
                                     const struct small_file *file, struct error *err)
{
    enum kth_status status = write_and_sync(disk, name, DISK_OPEN_WRITE, file, err);
    if (status != KTH_ERR_IO || !has_bad_sector(disk, name)) return status;
    return small_file_replace(disk, name, file, err);
}
