#include "node/storage/disk/file_system.h"

#include <linux/magic.h>
#include <stdio.h>
#include <sys/utsname.h>
#include <sys/vfs.h>

#ifndef FUSE_SUPER_MAGIC /* Older kernel headers lack it. */
#define FUSE_SUPER_MAGIC 0x65735546
#endif

#define KERNEL(major, minor) ((major)*1000u + (minor))
#define NEVER                UINT32_MAX

/* The first kernel version in which each file system honors RWF_DSYNC for asynchronous writes,
 * according to the Linux sources in fs/:
 *
 * - ext4 and xfs sync in iomap_dio_complete(), or in dio_complete() on older kernels.
 * - btrfs did not sync until the commit "fix lost file sync on direct IO write with nowait and
 *   dsync iocb".
 * - FUSE, and therefore virtiofs, syncs only synchronous writes (fuse_direct_IO()).
 * - An overlay behaves like the underlying file system, which can be of any type.
 *
 * The other types are unverified. The writer thread is safe on all of them. */
static const struct {
    uint32_t magic;
    uint32_t since;
    const char *name;
} known[] = {
    {EXT4_SUPER_MAGIC, KERNEL(0, 0), "ext4"},
    {XFS_SUPER_MAGIC, KERNEL(0, 0), "xfs"},
    {BTRFS_SUPER_MAGIC, KERNEL(6, 1), "btrfs"},
    {FUSE_SUPER_MAGIC, NEVER, "fuse"},
    {OVERLAYFS_SUPER_MAGIC, NEVER, "overlay"},
    {TMPFS_MAGIC, NEVER, "tmpfs"},
    {NFS_SUPER_MAGIC, NEVER, "nfs"},
    {F2FS_SUPER_MAGIC, NEVER, "f2fs"},
    {0x2fc12fc1, NEVER, "zfs"},
    {0xca451a4e, NEVER, "bcachefs"},
};

struct file_system file_system_known(uint32_t magic, const char *release)
{
    bool is_btrfs = magic == BTRFS_SUPER_MAGIC;
    struct file_system info = {.hides_quotas = is_btrfs, .inlines_small_files = is_btrfs};
    unsigned major = 0;
    unsigned minor = 0;
    /* NOLINTNEXTLINE(cert-err34-c): the kernel's version string is trusted. */
    (void)sscanf(release, "%u.%u", &major, &minor);
    (void)snprintf(info.name, sizeof(info.name), "0x%x", magic);
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (known[i].magic != magic) continue;
        (void)snprintf(info.name, sizeof(info.name), "%s", known[i].name);
        info.syncs_writes = KERNEL(major, minor) >= known[i].since;
    }
    return info;
}

struct file_system file_system_of(int dir_fd)
{
    struct statfs info = {.f_type = 0};
    struct utsname kernel = {.release = ""};
    (void)fstatfs(dir_fd, &info);
    (void)uname(&kernel);
    return file_system_known((uint32_t)info.f_type, kernel.release);
}
