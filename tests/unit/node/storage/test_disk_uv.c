/* test_disk_uv.c - Tests the real disk implementation, the data directory, and the log on top of
 * them. */
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/storage/disk/disk_uv.h"
#include "node/storage/term_vote.h"
#include "node/storage/wal/wal.h"

#define SEGMENT_BYTES (64u * 1024)
#define KILLS         40u

struct rig {
    char folder[64]; /* A temporary directory that contains the data directory "data". */
    char path[80];
    uv_loop_t loop;
    struct data_dir dir;
    struct disk_uv *uv;
    struct disk *disk;
    struct error err;
};

static bool wants_ring; /* the loop writes the log, where the system lets it */
static bool has_ring;
static _Atomic unsigned syncs; /* calls of fdatasync() */

/* Instead of the C library's. */
int fdatasync(int fildes)
{
    syncs++;
    return (int)syscall(SYS_fdatasync, fildes);
}

static void rig_open(struct rig *rig)
{
    assert_int_equal(uv_loop_init(&rig->loop), 0);
    assert_int_equal(data_dir_open(rig->path, &rig->dir, &rig->err), KTH_OK);
    assert_int_equal(disk_uv_open(&rig->loop, &rig->dir, &rig->uv, &rig->err), KTH_OK);
    rig->disk = disk_uv_disk(rig->uv);
    has_ring = wants_ring && disk_uv_use_ring(rig->uv, &rig->err) == KTH_OK;
}

static void on_closed(void *context)
{
    *(bool *)context = true;
}

static void rig_close(struct rig *rig)
{
    bool closed = false;
    disk_uv_close(rig->uv, on_closed, &closed);
    assert_int_equal(uv_run(&rig->loop, UV_RUN_DEFAULT), 0);
    assert_true(closed);
    data_dir_close(&rig->dir);
    assert_int_equal(uv_loop_close(&rig->loop), 0);
}

static int setup(void **state)
{
    struct rig *rig = calloc(1, sizeof(*rig));
    if (rig == NULL) return 1;
    (void)snprintf(rig->folder, sizeof(rig->folder), "/tmp/kathikon-test-XXXXXX");
    if (mkdtemp(rig->folder) == NULL) return 1;
    (void)snprintf(rig->path, sizeof(rig->path), "%s/data", rig->folder);
    *state = rig;
    rig_open(rig);
    return 0;
}

static void file_remove(void *context, const char *name)
{
    struct rig *rig = context;
    (void)rig->disk->ops->remove(rig->disk, name, &rig->err);
}

static int teardown(void **state)
{
    struct rig *rig = *state;
    (void)rig->disk->ops->list(rig->disk, file_remove, rig, &rig->err);
    rig_close(rig);
    int failed = rmdir(rig->path) != 0 || rmdir(rig->folder) != 0;
    free(rig);
    return failed;
}

/* ---- Files ---- */

static struct disk_file *file_make(struct rig *rig, const char *name)
{
    struct disk_file *file = NULL;
    assert_int_equal(
        rig->disk->ops->open(rig->disk, name, DISK_OPEN_WRITE | DISK_OPEN_CREATE, &file, &rig->err),
        KTH_OK);
    return file;
}

static void many_pieces_are_written_and_read_back(void **state)
{
    struct rig *rig = *state;
    const struct disk_ops *ops = rig->disk->ops;
    static uint8_t bytes[100000];
    static uint8_t back[100000];
    struct slice pieces[200];
    size_t size = 0;
    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (uint8_t)(i * 7 + i / 251);
    }
    for (size_t i = 0; i < 200; i++) {
        pieces[i] = slice_of(bytes + size, i % 10 == 9 ? 0 : 500);
        size += pieces[i].size;
    }
    struct disk_file *file = file_make(rig, "a");
    assert_int_equal(ops->write(file, 10, pieces, 200, &rig->err), KTH_OK);
    assert_int_equal(ops->sync(file, &rig->err), KTH_OK);
    uint64_t file_size = 0;
    assert_int_equal(ops->size(file, &file_size, &rig->err), KTH_OK);
    assert_int_equal(file_size, size + 10);
    memset(back, 0, sizeof(back));
    assert_int_equal(ops->read(file, 10, back, size, &rig->err), KTH_OK);
    assert_memory_equal(back, bytes, size);
    assert_int_equal(ops->read(file, 10, back, size + 1, &rig->err), KTH_ERR_FORMAT);
    assert_int_equal(ops->truncate(file, 5, &rig->err), KTH_OK);
    assert_int_equal(ops->size(file, &file_size, &rig->err), KTH_OK);
    assert_int_equal(file_size, 5);
    ops->close(file);
}

static void a_discard_frees_only_the_blocks_inside_its_range(void **state)
{
    static uint8_t bytes[5 * 4096];
    struct rig *rig = *state;
    const struct disk_ops *ops = rig->disk->ops;
    struct disk_file *file = file_make(rig, "a");
    struct slice piece = slice_of(bytes, sizeof(bytes));
    memset(bytes, 7, sizeof(bytes));
    assert_int_equal(ops->write(file, 0, &piece, 1, &rig->err), KTH_OK);
    enum kth_status status = ops->discard(file, 100, 4 * 4096, &rig->err);
    assert_true(status == KTH_OK || status == KTH_ERR_REFUSED); /* Not every file system can. */
    assert_int_equal(ops->discard(file, 100, 4 * 4096, &rig->err), status);
    assert_int_equal(ops->read(file, 0, bytes, sizeof(bytes), &rig->err), KTH_OK);
    for (size_t i = 0; i < sizeof(bytes); i++) {
        assert_int_equal(bytes[i], status == KTH_OK && i >= 4096 && i < 4 * 4096 ? 0 : 7);
    }
    ops->close(file);
}

static void names_add(void *context, const char *name)
{
    char *text = context;
    size_t used = strlen(text);
    (void)snprintf(text + used, 200 - used, "%s ", name);
}

static void names_are_made_once_listed_in_order_renamed_and_removed(void **state)
{
    struct rig *rig = *state;
    const struct disk_ops *ops = rig->disk->ops;
    struct disk_file *file = NULL;
    static const char *const names[] = {"c", "a", "b", "B"};
    char text[200] = "";
    for (size_t i = 0; i < 4; i++) {
        ops->close(file_make(rig, names[i]));
    }
    assert_int_equal(
        ops->open(rig->disk, "a", DISK_OPEN_WRITE | DISK_OPEN_CREATE, &file, &rig->err),
        KTH_ERR_EXISTS);
    assert_int_equal(ops->open(rig->disk, "x", DISK_OPEN_READ, &file, &rig->err),
                     KTH_ERR_NOT_FOUND);
    assert_int_equal(ops->remove(rig->disk, "x", &rig->err), KTH_ERR_NOT_FOUND);
    assert_int_equal(ops->rename(rig->disk, "x", "y", &rig->err), KTH_ERR_NOT_FOUND);
    assert_int_equal(ops->list(rig->disk, names_add, text, &rig->err), KTH_OK);
    assert_string_equal(text, "B LOCK a b c ");
    assert_int_equal(ops->rename(rig->disk, "a", "b", &rig->err), KTH_OK);
    assert_int_equal(ops->remove(rig->disk, "B", &rig->err), KTH_OK);
    assert_int_equal(ops->sync_dir(rig->disk, &rig->err), KTH_OK);
    text[0] = '\0';
    assert_int_equal(ops->list(rig->disk, names_add, text, &rig->err), KTH_OK);
    assert_string_equal(text, "LOCK b c ");
    uint64_t left = 0;
    assert_int_equal(ops->free_bytes(rig->disk, &left, &rig->err), KTH_OK);
    assert_true(left > 0);
}

static void files_are_private_and_links_are_not_followed(void **state)
{
    struct rig *rig = *state;
    char path[120];
    struct stat about;
    rig->disk->ops->close(file_make(rig, "a"));
    (void)snprintf(path, sizeof(path), "%s/a", rig->path);
    assert_int_equal(stat(path, &about), 0);
    assert_int_equal(about.st_mode & 0777, 0600);
    (void)snprintf(path, sizeof(path), "%s/link", rig->path);
    assert_int_equal(symlink("/etc/hostname", path), 0);
    struct disk_file *file = NULL;
    assert_int_equal(rig->disk->ops->open(rig->disk, "link", DISK_OPEN_READ, &file, &rig->err),
                     KTH_ERR_IO);
}

/* As a crowd of clients does. Returns how many there were. */
static int descriptors_take_all(int taken[1024])
{
    int count = 0;
    while (count < 1024 && (taken[count] = dup(0)) >= 0) {
        count++;
    }
    return count;
}

static void files_are_opened_though_all_descriptors_are_taken(void **state)
{
    struct rig *rig = *state;
    struct rlimit before;
    int taken[1024];
    char text[200] = "";
    struct disk_file *files[10];
    /* The file exists already, because valgrind would create it before reporting the limit. */
    rig->disk->ops->close(file_make(rig, "a"));
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    const struct rlimit low = {.rlim_cur = 256, .rlim_max = before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &low), 0);
    int count = descriptors_take_all(taken);
    for (unsigned round = 0; round < 20; round++) { /* what is closed is kept for the next ones */
        for (unsigned i = 0; i < 10; i++) {
            assert_int_equal(
                rig->disk->ops->open(rig->disk, "a", DISK_OPEN_WRITE, &files[i], &rig->err),
                KTH_OK);
        }
        for (unsigned i = 0; i < 10; i++) {
            rig->disk->ops->close(files[i]);
        }
        assert_int_equal(descriptors_take_all(taken + count), 0);
    }
    enum kth_status listed = rig->disk->ops->list(rig->disk, names_add, text, &rig->err);
    while (count > 0) {
        (void)close(taken[--count]);
    }
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(listed, KTH_OK);
}

/* ---- Work on other threads ---- */

struct order {
    struct disk_work work;
    struct disk *disk;
    unsigned *ran;
    unsigned ran_as; /* its place in the order */
    unsigned *done;
    unsigned done_as;
    unsigned again; /* submitted again so many times from done() */
};

static void order_run(struct disk_work *work)
{
    struct order *order = work->context;
    order->ran_as = ++*order->ran;
}

static void order_done(struct disk_work *work)
{
    struct order *order = work->context;
    order->done_as = ++*order->done;
    if (order->again == 0) return;
    order->again--;
    order->disk->ops->run(order->disk, DISK_LANE_WRITER, work);
}

static void work_of_the_writer_runs_and_ends_in_order(void **state)
{
    struct rig *rig = *state;
    static struct order orders[100];
    unsigned ran = 0;
    unsigned done = 0;
    for (unsigned i = 0; i < 100; i++) {
        orders[i] = (struct order){.disk = rig->disk, .ran = &ran, .done = &done};
        orders[i].work =
            (struct disk_work){.run = order_run, .done = order_done, .context = &orders[i]};
        rig->disk->ops->run(rig->disk, DISK_LANE_WRITER, &orders[i].work);
    }
    while (done < 100) {
        (void)uv_run(&rig->loop, UV_RUN_ONCE);
    }
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(orders[i].ran_as, i + 1);
        assert_int_equal(orders[i].done_as, i + 1);
    }
}

static void closing_waits_for_work_and_the_pool_works_too(void **state)
{
    struct rig *rig = *state;
    unsigned ran[2] = {0, 0};
    unsigned done = 0;
    struct order writer = {.disk = rig->disk, .ran = &ran[0], .done = &done, .again = 3};
    struct order pool = {.disk = rig->disk, .ran = &ran[1], .done = &done};
    writer.work = (struct disk_work){.run = order_run, .done = order_done, .context = &writer};
    pool.work = (struct disk_work){.run = order_run, .done = order_done, .context = &pool};
    rig->disk->ops->run(rig->disk, DISK_LANE_WRITER, &writer.work);
    while (done < 4) {
        (void)uv_run(&rig->loop, UV_RUN_ONCE);
    }
    assert_int_equal(ran[0], 4);
    rig->disk->ops->run(rig->disk, DISK_LANE_POOL, &pool.work);
    rig->disk->ops->run(rig->disk, DISK_LANE_WRITER, &writer.work);
    rig_close(rig);
    assert_int_equal(done, 6);
    assert_int_equal(ran[1], 1);
    rig_open(rig);
}

struct turn { /* at the processor */
    struct disk_work work;
    int nice;
    bool over;
};

static void turn_run(struct disk_work *work)
{
    ((struct turn *)work->context)->nice = getpriority(PRIO_PROCESS, 0); /* of this thread */
}

static void turn_done(struct disk_work *work)
{
    ((struct turn *)work->context)->over = true;
}

static int nice_of_work(struct rig *rig, bool yields)
{
    struct turn turn = {.work = {.run = turn_run, .done = turn_done, .yields = yields}};
    turn.work.context = &turn;
    rig->disk->ops->run(rig->disk, DISK_LANE_POOL, &turn.work);
    while (!turn.over) {
        (void)uv_run(&rig->loop, UV_RUN_ONCE);
    }
    return turn.nice;
}

static void work_that_yields_is_nice_to_other_threads(void **state)
{
    int own = getpriority(PRIO_PROCESS, 0);
    assert_int_equal(nice_of_work(*state, false), own);
    if (own < 19) assert_true(nice_of_work(*state, true) > own);
    assert_int_equal(nice_of_work(*state, false), own);
}

/* ---- The data directory ---- */

static bool on_nfs;    /* locks are as NFS has them */
static int lock_error; /* what taking one fails with; 0: it does not */

/* Instead of the C library's. On NFS Linux makes it a lock of fcntl(), for which the file must be open in the way that the
 * others are kept from: EBADF in fcntl_locking(2). */
int flock(int fd, int operation)
{
    int mode = fcntl(fd, F_GETFL) & O_ACCMODE;
    bool is_refused = (operation & LOCK_EX) != 0 ? mode == O_RDONLY : mode == O_WRONLY;
    errno = lock_error != 0 ? lock_error : EBADF;
    if (lock_error != 0 || (on_nfs && is_refused)) return -1;
    return (int)syscall(SYS_flock, fd, operation);
}

static int locks_as_usual(void **state)
{
    on_nfs = false;
    lock_error = 0;
    return teardown(state);
}

static void a_folder_on_nfs_is_looked_at_while_no_node_runs(void **state)
{
    struct rig *rig = *state;
    struct data_dir look;
    struct data_dir other;
    on_nfs = true;
    assert_int_equal(data_dir_open_readonly(rig->path, &look, &rig->err), KTH_ERR_BUSY);
    rig_close(rig);
    assert_int_equal(data_dir_open_readonly(rig->path, &look, &rig->err), KTH_OK);
    assert_int_equal(data_dir_open_readonly(rig->path, &other, &rig->err), KTH_OK);
    data_dir_close(&other);
    assert_int_equal(data_dir_open(rig->path, &other, &rig->err), KTH_ERR_BUSY);
    data_dir_close(&look);
    rig_open(rig);
}

static void a_folder_that_cannot_be_locked_is_refused_with_the_cause(void **state)
{
    struct rig *rig = *state;
    struct data_dir look;
    lock_error = ENOLCK;
    assert_int_equal(data_dir_open_readonly(rig->path, &look, &rig->err), KTH_ERR_IO);
    assert_non_null(strstr(rig->err.text, "does not support locks"));
    assert_int_equal(data_dir_open(rig->path, &look, &rig->err), KTH_ERR_IO);
    assert_non_null(strstr(rig->err.text, "does not support locks"));
}

/* Whose lock cannot be seen may be in use: here its name leads nowhere. */
static void a_lock_that_cannot_be_opened_is_not_taken_for_none(void **state)
{
    struct rig *rig = *state;
    struct data_dir look;
    rig_close(rig);
    char name[120];
    (void)snprintf(name, sizeof(name), "%s/LOCK", rig->path);
    assert_int_equal(unlink(name), 0);
    assert_int_equal(data_dir_open_readonly(rig->path, &look, &rig->err), KTH_OK);
    data_dir_close(&look);
    assert_int_equal(symlink("elsewhere", name), 0);
    assert_int_equal(data_dir_open_readonly(rig->path, &look, &rig->err), KTH_ERR_IO);
    assert_non_null(strstr(rig->err.text, "LOCK"));
    assert_int_equal(unlink(name), 0);
    rig_open(rig);
}

static void a_folder_that_is_in_use_is_refused(void **state)
{
    struct rig *rig = *state;
    struct data_dir second;
    assert_int_equal(data_dir_open(rig->path, &second, &rig->err), KTH_ERR_BUSY);
    assert_non_null(strstr(rig->err.text, rig->path));
    rig_close(rig);
    assert_int_equal(data_dir_open(rig->path, &second, &rig->err), KTH_OK);
    data_dir_close(&second);
    rig_open(rig);
}

/* The child is what the kernel still does for a process that was killed: it has the open files, and writes late. */
static void a_folder_is_taken_once_the_last_write_of_a_killed_process_has_landed(void **state)
{
    struct rig *rig = *state;
    struct disk_file *file;
    const char *name = "wal-0000000000000001";
    const int flags = DISK_OPEN_WRITE | DISK_OPEN_CREATE | DISK_OPEN_LOG;
    assert_int_equal(rig->disk->ops->open(rig->disk, name, flags, &file, &rig->err), KTH_OK);
    int ends[2];
    char byte = 0;
    assert_int_equal(pipe(ends), 0);
    pid_t child = fork();
    if (child == 0) {
        const struct slice late = slice_text("late");
        (void)close(rig->dir.lock_fd);
        if (write(ends[1], "", 1) != 1) _exit(1);
        (void)usleep(100000);
        _exit(rig->disk->ops->write(file, 0, &late, 1, &rig->err) == KTH_OK ? 0 : 2);
    }
    assert_true(child > 0);
    assert_int_equal(read(ends[0], &byte, 1), 1);
    rig->disk->ops->close(file);
    rig_close(rig);

    rig_open(rig);
    char found[4];
    assert_int_equal(rig->disk->ops->open(rig->disk, name, DISK_OPEN_READ, &file, &rig->err),
                     KTH_OK);
    assert_int_equal(rig->disk->ops->read(file, 0, found, sizeof(found), &rig->err), KTH_OK);
    assert_memory_equal(found, "late", sizeof(found));
    rig->disk->ops->close(file);
    int code = -1;
    assert_int_equal(waitpid(child, &code, 0), child);
    assert_int_equal(code, 0);
    (void)close(ends[0]);
    (void)close(ends[1]);
}

static void a_new_folder_is_private_and_one_that_all_may_write_is_refused(void **state)
{
    struct rig *rig = *state;
    struct stat about;
    struct data_dir second;
    assert_int_equal(stat(rig->path, &about), 0);
    assert_int_equal(about.st_mode & 0777, 0700);
    static const mode_t modes[] = {0702, 0777};
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(chmod(rig->path, modes[i]), 0);
        assert_int_equal(data_dir_open(rig->path, &second, &rig->err), KTH_ERR_REFUSED);
        assert_non_null(strstr(rig->err.text, "chmod go-w"));
    }
    assert_int_equal(chmod(rig->path, 0755), 0);
    assert_int_equal(data_dir_open(rig->path, &second, &rig->err), KTH_ERR_BUSY);
}

/* Switches this thread's capabilities on or off. Without them, root is subject to permissions. */
static void use_capabilities(bool on)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[2] = {{0}};
    assert_int_equal(syscall(SYS_capget, &header, sets), 0);
    sets[0].effective = on ? sets[0].permitted : 0;
    assert_int_equal(syscall(SYS_capset, &header, sets), 0);
}

static enum kth_status check_payloads(struct rig *rig, bool for_writing)
{
    use_capabilities(false);
    enum kth_status status = data_dir_check_payloads(&rig->dir, for_writing, &rig->err);
    use_capabilities(true);
    return status;
}

static void a_payload_file_without_permission_is_not_taken_for_damage(void **state)
{
    struct rig *rig = *state;
    struct data_dir second;
    const char *name = "payloads-0000000000000000";
    rig->disk->ops->close(file_make(rig, name));
    assert_int_equal(check_payloads(rig, true), KTH_OK);
    assert_int_equal(fchmodat(rig->dir.dir_fd, name, 0400, 0), 0);
    assert_int_equal(check_payloads(rig, false), KTH_OK);
    assert_int_equal(check_payloads(rig, true), KTH_ERR_IO);
    assert_int_equal(fchmodat(rig->dir.dir_fd, name, 0, 0), 0);
    assert_int_equal(check_payloads(rig, false), KTH_ERR_IO);
    assert_non_null(strstr(rig->err.text, "Permission denied"));
    /* The directory still opens, because --rejoin only renames the file. */
    rig_close(rig);
    use_capabilities(false);
    enum kth_status opened = data_dir_open(rig->path, &second, &rig->err);
    use_capabilities(true);
    assert_int_equal(opened, KTH_OK);
    data_dir_close(&second);
    rig_open(rig);
}

/* As the kubelet does with fsGroup at each mount. */
static void a_group_that_was_let_in_loses_the_right_to_write(void **state)
{
    struct rig *rig = *state;
    struct stat about;
    rig_close(rig);
    assert_int_equal(chmod(rig->path, 02770), 0);
    rig_open(rig);
    assert_int_equal(stat(rig->path, &about), 0);
    assert_int_equal(about.st_mode & 0777, 0750);
}

static void a_folder_that_cannot_be_made_is_an_error_with_words(void **state)
{
    struct rig *rig = *state;
    struct data_dir second;
    char path[120];
    (void)snprintf(path, sizeof(path), "%s/no/such", rig->path);
    assert_int_equal(data_dir_open(path, &second, &rig->err), KTH_ERR_IO);
    assert_non_null(strstr(rig->err.text, path));
    rig->disk->ops->close(file_make(rig, "plain"));
    (void)snprintf(path, sizeof(path), "%s/plain", rig->path);
    assert_int_equal(data_dir_open(path, &second, &rig->err), KTH_ERR_IO);
}

/* ---- The log on real files ---- */

struct log {
    struct rig *rig;
    struct wal *wal;
    uint64_t told_last;
    uint64_t op_durable;
    char fatal[ERROR_TEXT_SIZE]; /* why it failed; empty: it did not */
    int report_fd;               /* -1, or where each durable index is written to */
    uint64_t base;               /* the last index when it was opened */
};

static void log_entry(void *context, const struct wal_entry *entry)
{
    struct log *log = context;
    assert_int_equal(entry->index, log->told_last == 0 ? entry->index : log->told_last + 1);
    log->told_last = entry->index;
    for (size_t i = 0; i < entry->payload.size; i++) {
        assert_int_equal(entry->payload.data[i], (uint8_t)entry->index);
    }
}

static void log_durable(void *context, uint64_t op)
{
    struct log *log = context;
    log->op_durable = op;
    uint64_t index = log->base + op;
    if (log->report_fd >= 0 && write(log->report_fd, &index, sizeof(index)) < 0) _exit(9);
}

static void log_fatal(void *context, const struct error *err)
{
    struct log *log = context;
    (void)snprintf(log->fatal, sizeof(log->fatal), "%s", err->text);
}

static void log_open(struct log *log, struct rig *rig)
{
    struct wal_options options = {
        .disk = rig->disk,
        .segment_bytes = SEGMENT_BYTES,
        .context = log,
        .on_durable = log_durable,
        .on_fatal = log_fatal,
    };
    *log = (struct log){.rig = rig, .report_fd = -1};
    enum kth_status status = wal_open(&options, log_entry, &log->wal, &rig->err);
    if (status != KTH_OK) print_error("%s\n", rig->err.text);
    assert_int_equal(status, KTH_OK);
    log->base = wal_last_index(log->wal);
}

/* Appends the next entry once there is room. */
static void log_append(struct log *log, size_t size)
{
    static uint8_t payload[9000];
    uint64_t index = wal_last_index(log->wal) + 1;
    assert_true(size <= sizeof(payload));
    while (wal_free_bytes(log->wal) < size + WAL_RECORD_OVERHEAD) {
        assert_int_not_equal(uv_run(&log->rig->loop, UV_RUN_ONCE), 0);
        assert_string_equal(log->fatal, "");
    }
    memset(payload, (int)(uint8_t)index, size);
    struct wal_entry entry = {
        .index = index, .term = 1, .type = 1, .payload = slice_of(payload, size)};
    (void)wal_append(log->wal, &entry, 1);
}

static void log_close(struct log *log)
{
    while (!wal_idle(log->wal)) {
        (void)uv_run(&log->rig->loop, UV_RUN_ONCE);
    }
    assert_string_equal(log->fatal, "");
    wal_close(log->wal);
}

static void a_log_on_real_files_is_written_compacted_and_read_back(void **state)
{
    struct rig *rig = *state;
    struct log log;
    log_open(&log, rig);
    for (size_t i = 1; i <= 300; i++) {
        log_append(&log, i * 37 % 8000);
        if (i % 10 == 0) (void)uv_run(&rig->loop, UV_RUN_NOWAIT);
        if (i % 50 == 0) wal_compact(log.wal, i - 20);
    }
    log_close(&log);
    assert_int_equal(log.op_durable, 300);
    rig_close(rig);
    rig_open(rig);
    log_open(&log, rig);
    assert_int_equal(log.told_last, 300);
    assert_true(wal_first_index(log.wal) > 200);
    log_close(&log);
}

static void each_write_is_durable_with_a_call_of_its_own_or_the_rings(void **state)
{
    struct rig *rig = *state;
    struct log log;
    log_open(&log, rig);
    unsigned before = syncs;
    for (uint64_t op = 1; op <= 20; op++) {
        log_append(&log, 100);
        while (log.op_durable < op) {
            (void)uv_run(&rig->loop, UV_RUN_ONCE);
        }
    }
    struct disk_times times;
    disk_uv_times(rig->uv, &times);
    assert_true(times.total_us > 0);
    unsigned made = syncs - before;
    log_close(&log);
    /* The thread makes the first write to a segment, and prepares the next one. */
    bool is_direct = has_ring && made < 10;
    if (!is_direct) assert_true(made >= 20);
    if (wants_ring && !is_direct) {
        print_message("SKIPPED: io_uring or O_DIRECT is unavailable in the temporary directory\n");
    }
}

/* The limit is the process's, and holds for what the kernel writes for it. */
static void an_error_of_a_write_ends_the_log(void **state)
{
    struct rig *rig = *state;
    struct log log;
    struct rlimit before;
    log_open(&log, rig);
    for (uint64_t op = 1; op <= 3; op++) { /* the segments are there, and one write was synced */
        log_append(&log, 100);
        while (!wal_idle(log.wal)) {
            (void)uv_run(&rig->loop, UV_RUN_ONCE);
        }
    }
    (void)signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    const struct rlimit low = {.rlim_cur = 4096, .rlim_max = before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &low), 0);
    log_append(&log, 100);
    while (log.fatal[0] == '\0') {
        (void)uv_run(&rig->loop, UV_RUN_ONCE);
    }
    assert_int_equal(log.op_durable, 3);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_non_null(strstr(log.fatal, "cannot write 'wal-0000000000000001'"));
    wal_close(log.wal);
}

static const char *program; /* argv[0] */

/* The other process: appends until it is killed, and reports what is durable. */
static int victim(const char *path, const char *report_fd)
{
    static struct rig rig;
    struct log log;
    (void)snprintf(rig.path, sizeof(rig.path), "%s", path);
    rig_open(&rig);
    log_open(&log, &rig);
    log.report_fd = (int)strtol(report_fd, NULL, 10);
    for (size_t i = 0; i < 1000000; i++) {
        log_append(&log, (i * 613) % 9000);
        (void)uv_run(&rig.loop, UV_RUN_NOWAIT);
        if (i % 40 == 0) wal_compact(log.wal, wal_last_index(log.wal) - i % 7);
        wal_upkeep(log.wal, uv_now(&rig.loop));
    }
    return 8;
}

/* Starts the other process; *@report_fd_out is where its reports are read. */
static pid_t victim_start(const struct rig *rig, int *report_fd_out)
{
    int ends[2];
    char number[16];
    assert_int_equal(pipe(ends), 0);
    (void)snprintf(number, sizeof(number), "%d", ends[1]);
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        (void)close(ends[0]);
        (void)execl(program, program, wants_ring ? "ring" : "victim", rig->path, number,
                    (char *)NULL);
        _exit(7);
    }
    (void)close(ends[1]);
    *report_fd_out = ends[0];
    return child;
}

/* Case C61 with a real process: killed at random instants it starts every time, and has what it
 * said was durable. */
static void c61_a_killed_process_starts_again_with_all_that_was_durable(void **state)
{
    struct rig *rig = *state;
    uint64_t durable = 0;
    unsigned random = 12345;
    rig_close(rig);
    for (unsigned round = 0; round < KILLS; round++) {
        int report_fd = -1;
        pid_t child = victim_start(rig, &report_fd);
        random = random * 1103515245u + 12345u;
        unsigned reports = random / 65536 % 60; /* it dies soon after this many */
        uint64_t index = 0;
        while (read(report_fd, &index, sizeof(index)) == (ssize_t)sizeof(index)) {
            durable = index;
            if (reports == 0) {
                (void)kill(child, SIGKILL);
            } else {
                reports--;
            }
        }
        (void)close(report_fd);
        int how = 0;
        assert_int_equal(waitpid(child, &how, 0), child);
        assert_true(WIFSIGNALED(how) && WTERMSIG(how) == SIGKILL);

        struct log log;
        rig_open(rig);
        log_open(&log, rig);
        assert_true(wal_last_index(log.wal) >= durable);
        log_close(&log);
        rig_close(rig);
    }
    assert_true(durable > KILLS);
    rig_open(rig);
}

#define TEST(name)       cmocka_unit_test_setup_teardown(name, setup, teardown)
#define TEST_LOCKS(name) cmocka_unit_test_setup_teardown(name, setup, locks_as_usual)

int main(int argc, char **argv)
{
    program = argv[0];
    wants_ring = argc == 4 && strcmp(argv[1], "ring") == 0;
    if (argc == 4) return victim(argv[2], argv[3]);
    const struct CMUnitTest tests[] = {
        TEST(many_pieces_are_written_and_read_back),
        TEST(a_discard_frees_only_the_blocks_inside_its_range),
        TEST(names_are_made_once_listed_in_order_renamed_and_removed),
        TEST(files_are_private_and_links_are_not_followed),
        TEST(files_are_opened_though_all_descriptors_are_taken),
        TEST(work_of_the_writer_runs_and_ends_in_order),
        TEST(closing_waits_for_work_and_the_pool_works_too),
        TEST(work_that_yields_is_nice_to_other_threads),
        TEST(a_folder_that_is_in_use_is_refused),
        TEST(a_folder_is_taken_once_the_last_write_of_a_killed_process_has_landed),
        TEST(a_new_folder_is_private_and_one_that_all_may_write_is_refused),
        TEST(a_payload_file_without_permission_is_not_taken_for_damage),
        TEST(a_group_that_was_let_in_loses_the_right_to_write),
        TEST(a_folder_that_cannot_be_made_is_an_error_with_words),
        TEST_LOCKS(a_folder_on_nfs_is_looked_at_while_no_node_runs),
        TEST_LOCKS(a_folder_that_cannot_be_locked_is_refused_with_the_cause),
        TEST_LOCKS(a_lock_that_cannot_be_opened_is_not_taken_for_none),
        TEST(a_log_on_real_files_is_written_compacted_and_read_back),
        TEST(each_write_is_durable_with_a_call_of_its_own_or_the_rings),
        TEST(an_error_of_a_write_ends_the_log),
        TEST(c61_a_killed_process_starts_again_with_all_that_was_durable),
    };
    int failed = cmocka_run_group_tests_name("node/storage/disk_uv", tests, NULL, NULL);
    wants_ring = true;
    return failed +
           cmocka_run_group_tests_name("node/storage/disk_uv, io_uring", tests, NULL, NULL);
}
