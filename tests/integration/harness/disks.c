#include "tests/integration/harness/disks.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "tests/integration/harness/process.h"

static bool id_map_write(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool ok = fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text);
    if (fd >= 0) (void)close(fd);
    return ok;
}

static bool become_root(uid_t uid, gid_t gid)
{
    char map[64];
    if (unshare(CLONE_NEWUSER) != 0) return false;
    (void)snprintf(map, sizeof(map), "0 %u 1", uid);
    if (!id_map_write("/proc/self/setgroups", "deny") || !id_map_write("/proc/self/uid_map", map)) {
        return false;
    }
    (void)snprintf(map, sizeof(map), "0 %u 1", gid);
    return id_map_write("/proc/self/gid_map", map);
}

bool disks_enter(void)
{
    uid_t uid = getuid();
    if (uid != 0 && !become_root(uid, getgid())) return false;
    return unshare(CLONE_NEWNS) == 0 && mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
}

void disk_mount(const char *path, const char *size)
{
    char options[64];
    (void)snprintf(options, sizeof(options), "size=%s,mode=0700", size);
    PROCESS_CHECK(mkdir(path, 0700) == 0);
    PROCESS_CHECK(mount("tmpfs", path, "tmpfs", 0, options) == 0);
}

static bool resize(const char *path, const char *size)
{
    char options[64];
    (void)snprintf(options, sizeof(options), "size=%s", size);
    return mount(NULL, path, NULL, MS_REMOUNT, options) == 0;
}

void disk_shrink(const char *path)
{
    struct statfs disk;
    char size[32];
    PROCESS_CHECK(statfs(path, &disk) == 0);
    unsigned long long used = (disk.f_blocks - disk.f_bfree) * (unsigned long long)disk.f_bsize;
    (void)snprintf(size, sizeof(size), "%llu", used + (8u << 20));
    (void)resize(path, size); /* This fails if the files have outgrown that size in the meantime. */
}

void disk_grow(const char *path, const char *size)
{
    PROCESS_CHECK(resize(path, size));
}

static bool run(const char *const *argv, char why[256])
{
    char output[256];
    return command_run(argv, NULL, output, sizeof(output), why, 256, 20000) == 0;
}

bool disk_mount_quota(const char *path, const char *image, const char *quota, char why[256])
{
    const char *const format[] = {"/sbin/mkfs.btrfs", "-q", "-f", "-m", "single", image, NULL};
    const char *const mount_it[] = {"mount", "-t", "btrfs", "-o", "loop", image, path, NULL};
    const char *const enable[] = {"btrfs", "quota", "enable", path, NULL};
    int fd = open(image, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    PROCESS_CHECK(fd >= 0 && ftruncate(fd, 128 << 20) == 0);
    (void)close(fd);
    PROCESS_CHECK(mkdir(path, 0700) == 0);
    if (!run(format, why)) process_fail("mkfs.btrfs: %s", why);
    if (!run(mount_it, why)) {
        PROCESS_CHECK(rmdir(path) == 0);
        return false;
    }
    PROCESS_CHECK(run(enable, why));
    disk_quota(path, quota);
    return true;
}

void disk_quota(const char *path, const char *quota)
{
    char why[256];
    const char *const limit[] = {"btrfs", "qgroup", "limit", quota, path, NULL};
    if (!run(limit, why)) process_fail("btrfs qgroup limit: %s", why);
}

void disk_unmount(const char *path)
{
    PROCESS_CHECK(umount(path) == 0);
}

static void balloon_path(const char *path, char balloon[PROCESS_PATH_MAX])
{
    (void)snprintf(balloon, PROCESS_PATH_MAX, "%s/balloon", path);
}

void disk_fill(const char *path)
{
    static const char zeros[65536];
    char balloon[PROCESS_PATH_MAX];
    balloon_path(path, balloon);
    int fd = open(balloon, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd < 0 && errno == ENOSPC) return; /* not even room for its name: it is full */
    PROCESS_CHECK(fd >= 0);
    size_t piece = sizeof(zeros);
    while (piece >= 4096) {
        ssize_t n = write(fd, zeros, piece);
        if (n < 0) piece /= 2;
    }
    (void)close(fd);
}

void disk_drain(const char *path)
{
    char balloon[PROCESS_PATH_MAX];
    balloon_path(path, balloon);
    PROCESS_CHECK(unlink(balloon) == 0 || errno == ENOENT);
}
