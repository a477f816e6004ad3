/* test_file_system.c - Tests the detection of file systems that sync io_uring writes, and that
 * log writes are still synced on others. fuse-overlayfs(1) logs every operation that it
 * receives. */
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/storage/disk/disk_uv.h"
#include "node/storage/disk/file_system.h"
#include "tests/support/test.h"

#define PAGE_BYTES 4096u
#define WRITES     8u

TEST(the_ring_is_taken_where_it_is_known_to_sync)
{
    static const struct {
        uint32_t magic;
        const char *name;
        bool syncs;
    } cases[] = {
        {EXT4_SUPER_MAGIC, "ext4", true},          {XFS_SUPER_MAGIC, "xfs", true},
        {BTRFS_SUPER_MAGIC, "btrfs", false},       {0x65735546, "fuse", false},
        {OVERLAYFS_SUPER_MAGIC, "overlay", false}, {0x12345678, "0x12345678", false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct file_system about = file_system_known(cases[i].magic, makedev(8, 1));
        assert_string_equal(about.name, cases[i].name);
        if (about.syncs_writes != cases[i].syncs) fail_msg("%s", about.name);
    }
}

TEST(a_shared_directory_does_not_pass_for_the_file_system_of_its_host)
{
    const dev_t anonymous = makedev(0, 300);
    struct file_system ext4 = file_system_known(EXT4_SUPER_MAGIC, anonymous);
    assert_false(ext4.syncs_writes);
    assert_string_equal(ext4.name, "remote-ext4");
    assert_false(file_system_known(XFS_SUPER_MAGIC, anonymous).syncs_writes);
    /* A real btrfs has such a device number too. */
    struct file_system btrfs = file_system_known(BTRFS_SUPER_MAGIC, anonymous);
    assert_true(btrfs.hides_quotas);
    assert_string_equal(btrfs.name, "btrfs");
}

/* ---- On FUSE ---- */

struct fuse {
    char folder[64];
    char told[80]; /* what it writes, one line and more for each call */
    char mount[80];
    pid_t child; /* 0: there is no FUSE here */
    bool lacks_program;
};

static bool is_mounted(const struct fuse *fuse)
{
    int fd = open(fuse->mount, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return false;
    struct file_system about = file_system_of(fd);
    (void)close(fd);
    return strcmp(about.name, "fuse") == 0;
}

static int fuse_start(void **state)
{
    struct fuse *fuse = calloc(1, sizeof(*fuse));
    if (fuse == NULL) return 1;
    *state = fuse;
    (void)snprintf(fuse->folder, sizeof(fuse->folder), "/tmp/kathikon-test-XXXXXX");
    if (mkdtemp(fuse->folder) == NULL) return 1;
    (void)snprintf(fuse->told, sizeof(fuse->told), "%s/told", fuse->folder);
    (void)snprintf(fuse->mount, sizeof(fuse->mount), "%s/mount", fuse->folder);
    fuse->child = fork();
    if (fuse->child == 0) {
        if (chdir(fuse->folder) != 0 || freopen(fuse->told, "w", stderr) == NULL) _exit(1);
        (void)(mkdir("lower", 0700) | mkdir("upper", 0700) | mkdir("work", 0700) |
               mkdir("mount", 0700));
        (void)execlp("fuse-overlayfs", "fuse-overlayfs", "-d", "-o",
                     "lowerdir=lower,upperdir=upper,workdir=work", "mount", (char *)NULL);
        _exit(127);
    }
    while (!is_mounted(fuse)) {
        int status = 0;
        if (waitpid(fuse->child, &status, WNOHANG) != 0) {
            fuse->lacks_program =
                WIFEXITED(status) && WEXITSTATUS(status) == 127 && access("/dev/fuse", W_OK) == 0;
            fuse->child = 0;
            return 0;
        }
        (void)usleep(1000);
    }
    return 0;
}

static int fuse_stop(void **state)
{
    struct fuse *fuse = *state;
    char command[256];
    (void)snprintf(
        command, sizeof(command),
        "cd '%s' && { [ %d = 0 ] || fusermount3 -uz mount; } && rm -r --one-file-system '%s'",
        fuse->folder, (int)fuse->child, fuse->folder);
    int failed = system(command); /* NOLINT(cert-env33-c,concurrency-mt-unsafe): our own words */
    if (fuse->child != 0) {
        (void)kill(fuse->child, SIGTERM); /* a test that failed has open files there */
        (void)waitpid(fuse->child, NULL, 0);
    }
    free(fuse);
    return failed;
}

static unsigned syncs_told(const struct fuse *fuse)
{
    char line[256];
    unsigned syncs = 0;
    FILE *told = fopen(fuse->told, "re");
    assert_non_null(told);
    while (fgets(line, sizeof(line), told) != NULL) {
        syncs += strstr(line, "opcode: FSYNC ") != NULL;
    }
    (void)fclose(told);
    return syncs;
}

struct writing {
    struct disk *disk;
    struct disk_append append;
    bool done;
};

static void writing_run(struct disk_work *work)
{
    struct writing *writing = work->context;
    struct disk_append *append = &writing->append;
    const struct disk_ops *ops = writing->disk->ops;
    append->status = ops->write(append->file, append->offset, append->pieces, 2, &append->err);
    if (append->status == KTH_OK) append->status = ops->sync(append->file, &append->err);
}

static void writing_done(struct disk_work *work)
{
    ((struct writing *)work->context)->done = true;
}

TEST_WITH(on_fuse_each_write_to_the_log_is_synced, fuse_start, fuse_stop)
{
    const struct fuse *fuse = *state;
    static const uint8_t pages[WRITES][PAGE_BYTES];
    const struct slice whole = slice_of(pages, sizeof(pages));
    char path[100];
    uv_loop_t loop;
    struct data_dir dir;
    struct disk_uv *uv;
    struct error err;
    struct writing writing = {.done = false};
    struct disk_append *append = &writing.append;
    if (fuse->child == 0) {
        print_message("%s\n", fuse->lacks_program
                                  ? "MISSING: the FUSE case needs fuse-overlayfs"
                                  : "SKIPPED: this user cannot create FUSE mounts here");
        skip();
    }
    (void)snprintf(path, sizeof(path), "%s/data", fuse->mount);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(data_dir_open(path, &dir, &err), KTH_OK);
    assert_int_equal(disk_uv_open(&loop, &dir, &uv, &err), KTH_OK);
    (void)disk_uv_use_ring(uv, &err); /* as a node does */
    writing.disk = disk_uv_disk(uv);
    append->work =
        (struct disk_work){.run = writing_run, .done = writing_done, .context = &writing};
    append->pieces[0] = slice_of(pages, PAGE_BYTES);
    const int flags = DISK_OPEN_WRITE | DISK_OPEN_CREATE | DISK_OPEN_LOG;
    assert_int_equal(writing.disk->ops->open(writing.disk, "log", flags, &append->file, &err),
                     KTH_OK);
    /* A segment of the log has its size before anything is written to it. */
    assert_int_equal(writing.disk->ops->write(append->file, 0, &whole, 1, &err), KTH_OK);
    assert_int_equal(writing.disk->ops->sync(append->file, &err), KTH_OK);
    unsigned before = syncs_told(fuse);
    for (unsigned i = 0; i < WRITES; i++) {
        writing.done = false;
        append->offset = (uint64_t)i * PAGE_BYTES;
        writing.disk->ops->append(writing.disk, append);
        while (!writing.done) {
            (void)uv_run(&loop, UV_RUN_ONCE);
        }
        assert_int_equal(append->status, KTH_OK);
        assert_int_equal(syncs_told(fuse), before + i + 1);
    }
    writing.disk->ops->close(append->file);
    disk_uv_close(uv, NULL, NULL);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    data_dir_close(&dir);
    assert_int_equal(uv_loop_close(&loop), 0);
}
