/* test_startup_sync.c - Tests which files a starting node syncs, and how it handles a failure. */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/storage/disk/startup_sync.h"
#include "tests/support/test.h"

#define PAYLOAD_FILES 300u
#define SYNCS_MAX     1000u

static char top[64];
static int dir_fd;
static ino_t synced[SYNCS_MAX];
static _Atomic unsigned sync_count;
static ino_t failing_inode;
static int failure;

/* Replaces the function of the C library. */
int fsync(int fd)
{
    struct stat info;
    if (fstat(fd, &info) != 0) return -1;
    synced[sync_count++ % SYNCS_MAX] = info.st_ino;
    errno = failure;
    return info.st_ino == failing_inode ? -1 : 0;
}

static ino_t inode_of(const char *name)
{
    struct stat info;
    assert_int_equal(fstatat(dir_fd, name, &info, 0), 0);
    return info.st_ino;
}

static unsigned syncs_of(const char *name)
{
    ino_t inode = inode_of(name);
    unsigned count = 0;
    for (unsigned i = 0; i < sync_count; i++) {
        count += synced[i] == inode;
    }
    return count;
}

static void create(const char *name)
{
    assert_int_equal(close(openat(dir_fd, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600)), 0);
}

static const char *payload_name(unsigned number)
{
    static char name[32];
    (void)snprintf(name, sizeof(name), "payloads-%016x", number);
    return name;
}

static int set_up(void **state)
{
    char path[80];
    (void)state;
    sync_count = 0;
    failing_inode = 0;
    (void)snprintf(top, sizeof(top), "/tmp/kathikon-test-XXXXXX");
    assert_non_null(mkdtemp(top));
    (void)snprintf(path, sizeof(path), "%s/node", top);
    assert_int_equal(mkdir(path, 0700), 0);
    dir_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (unsigned i = 0; i < PAYLOAD_FILES; i++) {
        create(payload_name(i));
    }
    return 0;
}

static int remove_file(const char *path, const struct stat *info, int kind, struct FTW *position)
{
    (void)info;
    (void)kind;
    (void)position;
    return remove(path);
}

static int tear_down(void **state)
{
    (void)state;
    (void)close(dir_fd);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the other threads have ended */
    return nftw(top, remove_file, 4, FTW_DEPTH | FTW_PHYS);
}

EACH_TEST_WITH(set_up, tear_down)

TEST(each_file_of_the_node_and_each_parent_is_synced_once)
{
    static const char *const names[] = {"identity", "meta-a", "wal-1", "snapshot-1", NULL};
    struct error err;
    for (size_t i = 0; names[i] != NULL; i++) {
        create(names[i]);
    }
    create("aside-wal-1");
    assert_int_equal(startup_sync(dir_fd, &err), KTH_OK);
    for (size_t i = 0; names[i] != NULL; i++) {
        assert_int_equal(syncs_of(names[i]), 1);
    }
    for (unsigned i = 0; i < PAYLOAD_FILES; i++) {
        assert_int_equal(syncs_of(payload_name(i)), 1);
    }
    assert_int_equal(syncs_of(".."), 1);
    assert_int_equal(syncs_of("../.."), 1);
    assert_int_equal(syncs_of("aside-wal-1"), 0);
}

TEST(a_failed_sync_is_reported)
{
    struct error err;
    failing_inode = inode_of(payload_name(7));
    failure = EIO;
    assert_int_equal(startup_sync(dir_fd, &err), KTH_ERR_IO);
    assert_non_null(strstr(err.text, "cannot sync 'payloads-0000000000000007'"));
    failing_inode = inode_of("..");
    failure = ENOSPC;
    assert_int_equal(startup_sync(dir_fd, &err), KTH_ERR_NOSPACE);
}

TEST(a_file_that_has_nothing_to_sync_does_not_prevent_the_start)
{
    struct error err;
    assert_int_equal(symlinkat("missing", dir_fd, "snapshot-link"), 0);
    assert_int_equal(mkfifoat(dir_fd, "wal-pipe", 0600), 0);
    failing_inode = inode_of("wal-pipe");
    failure = EINVAL;
    assert_int_equal(startup_sync(dir_fd, &err), KTH_OK);
}
