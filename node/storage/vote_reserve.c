#include "node/storage/vote_reserve.h"

#define NAME          "vote-reserve"
#define PIECE_BYTES   UINT64_C(65536) /* The largest block size of btrfs. */
#define RESERVE_BYTES (8 * PIECE_BYTES)

void vote_reserve_fill(struct disk *disk)
{
    struct disk_file *file = NULL;
    struct error ignored;
    enum kth_status status = disk->ops->open(disk, NAME, DISK_OPEN_WRITE, &file, &ignored);
    if (status == KTH_ERR_NOT_FOUND) {
        status = disk->ops->open(disk, NAME, DISK_OPEN_WRITE | DISK_OPEN_CREATE, &file, &ignored);
    }
    /* Each piece is a separate allocation, because btrfs frees only whole extents. */
    for (uint64_t size = 0; status == KTH_OK && size < RESERVE_BYTES; size += PIECE_BYTES) {
        status = disk->ops->reserve(file, size + PIECE_BYTES, &ignored);
    }
    disk->ops->close(file);
}

bool vote_reserve_spend(struct disk *disk)
{
    struct disk_file *file = NULL;
    struct error ignored;
    uint64_t size = 0;
    bool is_freed =
        disk->ops->open(disk, NAME, DISK_OPEN_WRITE, &file, &ignored) == KTH_OK &&
        disk->ops->size(file, &size, &ignored) == KTH_OK && size > 0 &&
        disk->ops->truncate(file, (size - 1) / PIECE_BYTES * PIECE_BYTES, &ignored) == KTH_OK;
    disk->ops->close(file);
    return is_freed;
}
