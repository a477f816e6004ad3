#include "node/storage/disk/file_system.h"

#include <linux/magic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#ifndef FUSE_SUPER_MAGIC /* Older kernel headers lack it. */
#define FUSE_SUPER_MAGIC 0x65735546
#endif

/* Whether each file system honors RWF_DSYNC for asynchronous writes, according to the Linux sources
 * in fs/:
 *
 * - ext4 and xfs sync in iomap_dio_complete(), or in dio_complete() on older kernels.
 * - btrfs reports new and preallocated extents as mapped (btrfs_dio_iomap_begin()), so their metadata
 *   is not synced if the disk supports FUA or has no write cache.
 * - FUSE, and therefore virtiofs, syncs only synchronous writes (fuse_direct_IO()).
 * - 9p ignores the flag, and statfs() reports the type of the server's file system. A real ext4 or
 *   xfs is on a block device, while Linux gives every mount without one the major number 0.
 * - An overlay behaves like the underlying file system, which can be of any type.
 *
 * The other types are unverified. The writer thread is safe on all of them. */
static const struct {
    uint32_t magic;
    bool syncs_writes;
    const char *name;
} known[] = {
    {EXT4_SUPER_MAGIC, true, "ext4"},
    {XFS_SUPER_MAGIC, true, "xfs"},
    {BTRFS_SUPER_MAGIC, false, "btrfs"},
    {FUSE_SUPER_MAGIC, false, "fuse"},
    {OVERLAYFS_SUPER_MAGIC, false, "overlay"},
    {TMPFS_MAGIC, false, "tmpfs"},
    {NFS_SUPER_MAGIC, false, "nfs"},
    {F2FS_SUPER_MAGIC, false, "f2fs"},
    {0x2fc12fc1, false, "zfs"},
    {0xca451a4e, false, "bcachefs"},
};

struct file_system file_system_known(uint32_t magic, dev_t device)
{
    bool is_btrfs = magic == BTRFS_SUPER_MAGIC;
    struct file_system info = {.hides_quotas = is_btrfs, .inlines_small_files = is_btrfs};
    (void)snprintf(info.name, sizeof(info.name), "0x%x", magic);
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (known[i].magic != magic) continue;
        bool is_remote = known[i].syncs_writes && major(device) == 0;
        (void)snprintf(info.name, sizeof(info.name), "%s%s", is_remote ? "remote-" : "",
                       known[i].name);
        info.syncs_writes = known[i].syncs_writes && !is_remote;
    }
    return info;
}

struct file_system file_system_of(int dir_fd)
{
    struct statfs info = {.f_type = 0};
    struct stat directory = {.st_dev = 0};
    /* After a failure, the zeros describe a file system that is not known to be safe. */
    (void)fstatfs(dir_fd, &info);
    (void)fstat(dir_fd, &directory);
    return file_system_known((uint32_t)info.f_type, directory.st_dev);
}
