#include "node/storage/disk/disk_uv.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "node/storage/disk/disk_file.h"
#include "node/storage/disk/disk_ring.h"
#include "node/storage/disk/disk_writer.h"
#include "node/storage/disk/file_system.h"
#include "raft_fsm/base/assert.h"

#define YIELDING_NICE 10       /* A thread with this nice value gets about a tenth of a busy CPU. */
#define NAMES_MAX     1000000u /* Sanity limit on the files in the directory. */

/* The log write that is in flight in io_uring. */
struct appending {
    struct ring_write write;
    struct direct_write direct;
    struct disk_append *append; /* NULL if no write is in flight. */
    uint64_t begin_ns;
};

struct disk_uv {
    struct disk disk;
    uv_loop_t *loop;
    int dir_fd;
    struct fd_reserve reserve;
    struct disk_watch *watch;
    size_t in_flight; /* Submitted work that has not completed. Loop thread only. */
    struct disk_writer *writer;
    /* The thread for low-priority work (disk_work.yields), or NULL if the thread pool runs that
     * work. */
    struct disk_writer *yielding;
    struct disk_ring *ring; /* NULL if the writer thread does all log writes. */
    struct appending appending;
    struct disk_times ring_times;
    bool closing;
    bool writer_closing;
    void (*closed)(void *context);
    void *closed_context;
};

struct pool_job {
    uv_work_t request;
    struct disk_uv *uv;
    struct disk_work *work;
};

static struct disk_uv *uv_of(struct disk *disk)
{
    return (struct disk_uv *)disk; /* @disk is the first member. */
}

/* ---- Directory operations ---- */

static enum kth_status dir_open(struct disk *disk, const char *name, int flags,
                                struct disk_file **file_out, struct error *err)
{
    struct disk_uv *uv = uv_of(disk);
    enum kth_status status = file_open(&uv->reserve, name, flags, file_out, err);
    if (status == KTH_OK && (flags & DISK_OPEN_LOG) != 0) {
        (*file_out)->watch = uv->watch;
        disk_watch_opened(uv->watch, name, (*file_out)->fd);
    }
    return status;
}

static enum kth_status dir_rename(struct disk *disk, const char *from, const char *to,
                                  struct error *err)
{
    int failure = disk_watch_rename(uv_of(disk)->watch, from, to);
    return failure == 0 ? KTH_OK : disk_failed(err, failure, "rename", from);
}

static enum kth_status dir_remove(struct disk *disk, const char *name, struct error *err)
{
    int failure = disk_watch_remove(uv_of(disk)->watch, name);
    return failure == 0 ? KTH_OK : disk_failed(err, failure, "remove", name);
}

static enum kth_status dir_sync(struct disk *disk, struct error *err)
{
    return fsync(uv_of(disk)->dir_fd) == 0 ? KTH_OK
                                           : disk_failed(err, errno, "sync", "the data directory");
}

struct names {
    char (*list)[DISK_NAME_MAX];
    size_t count;
    size_t capacity;
};

static int names_compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

static enum kth_status names_add(struct names *names, const char *name, struct error *err)
{
    if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0) return KTH_OK;
    if (strlen(name) >= DISK_NAME_MAX) return KTH_OK; /* The node never creates such long names. */
    if (names->count == NAMES_MAX) {
        return error_set(err, KTH_ERR_LIMIT,
                         "the data directory holds more than %u files, which is the limit: move "
                         "unrelated files elsewhere",
                         NAMES_MAX);
    }
    if (names->count == names->capacity) {
        size_t capacity = names->capacity * 2 + 64;
        void *list = realloc(names->list, capacity * sizeof(names->list[0]));
        if (list == NULL) {
            return error_set(err, KTH_ERR_NOMEM, "out of memory while listing the data directory");
        }
        names->list = list;
        names->capacity = capacity;
    }
    memcpy(names->list[names->count++], name, strlen(name) + 1);
    return KTH_OK;
}

static enum kth_status names_read(struct fd_reserve *reserve, struct names *names,
                                  struct error *err)
{
    /* Open a separate descriptor for the directory, because closedir() closes the descriptor and
     * readdir() moves its read position. */
    int fd = fd_reserve_open(reserve, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *listing = fd < 0 ? NULL : fdopendir(fd);
    if (listing == NULL) {
        int number = errno;
        if (fd >= 0) (void)close(fd);
        return disk_failed(err, number, "list", "the data directory");
    }
    enum kth_status status = KTH_OK;
    while (status == KTH_OK) {
        errno = 0;
        const struct dirent *entry = readdir(listing); /* NOLINT(concurrency-mt-unsafe) */
        if (entry == NULL) {
            if (errno != 0) status = disk_failed(err, errno, "list", "the data directory");
            break;
        }
        status = names_add(names, entry->d_name, err);
    }
    (void)closedir(listing);
    return status;
}

static enum kth_status dir_list(struct disk *disk, void (*each)(void *context, const char *name),
                                void *context, struct error *err)
{
    struct names names = {.list = NULL};
    enum kth_status status = names_read(&uv_of(disk)->reserve, &names, err);
    if (status == KTH_OK && names.count > 0) {
        qsort(names.list, names.count, sizeof(names.list[0]), names_compare);
        for (size_t i = 0; i < names.count; i++) {
            each(context, names.list[i]);
        }
    }
    free(names.list);
    return status;
}

static enum kth_status dir_free_bytes(struct disk *disk, uint64_t *bytes_out, struct error *err)
{
    struct statvfs info;
    if (fstatvfs(uv_of(disk)->dir_fd, &info) != 0) {
        return disk_failed(err, errno, "get the free space of", "the data directory");
    }
    *bytes_out = (uint64_t)info.f_bavail * (uint64_t)info.f_frsize;
    return KTH_OK;
}

static uint64_t dir_allocated_bytes(struct disk *disk, const char *name)
{
    struct stat info;
    return fstatat(uv_of(disk)->dir_fd, name, &info, 0) == 0 ? (uint64_t)info.st_blocks * 512 : 0;
}

uint64_t disk_uv_bytes(struct disk_uv *disk)
{
    struct statvfs info;
    if (fstatvfs(disk->dir_fd, &info) != 0) return 0;
    return (uint64_t)info.f_blocks * (uint64_t)info.f_frsize;
}

/* ---- Work on other threads ---- */

static void release(struct disk_uv *uv)
{
    disk_watch_free(uv->watch);
    fd_reserve_release(&uv->reserve);
    free(uv);
}

static void closed_done(void *context)
{
    struct disk_uv *uv = context;
    void (*closed)(void *context) = uv->closed;
    void *closed_context = uv->closed_context;
    release(uv);
    if (closed != NULL) closed(closed_context);
}

static void writer_closed(void *context)
{
    struct disk_uv *uv = context;
    if (uv->yielding == NULL) {
        closed_done(uv);
    } else {
        disk_writer_close(uv->yielding, closed_done, uv);
    }
}

static void ring_closed(void *context)
{
    struct disk_uv *uv = context;
    uv->ring = NULL;
    disk_writer_close(uv->writer, writer_closed, uv);
}

/* Closes the ring and the writer threads once no work is in flight. */
static void close_finish(struct disk_uv *uv)
{
    if (!uv->closing || uv->in_flight > 0 || uv->writer_closing) return;
    uv->writer_closing = true;
    if (uv->ring != NULL) {
        disk_ring_close(uv->ring, ring_closed, uv);
    } else {
        disk_writer_close(uv->writer, writer_closed, uv);
    }
}

static void work_end(void *context, struct disk_work *work)
{
    struct disk_uv *uv = context;
    KTH_ASSERT(uv->in_flight > 0);
    uv->in_flight--;
    work->done(work);
    close_finish(uv);
}

static void pool_run(uv_work_t *request)
{
    struct pool_job *job = request->data;
    job->work->run(job->work);
}

static void pool_ended(uv_work_t *request, int status)
{
    struct pool_job *job = request->data;
    struct disk_uv *uv = job->uv;
    struct disk_work *work = job->work;
    KTH_ASSERT(status == 0); /* Work is never canceled. */
    free(job);
    work_end(uv, work);
}

static void run(struct disk *disk, enum disk_lane lane, struct disk_work *work)
{
    struct disk_uv *uv = uv_of(disk);
    KTH_ASSERT(!uv->closing);
    uv->in_flight++;
    if (work->yields && uv->yielding != NULL) {
        disk_writer_run(uv->yielding, work);
        return;
    }
    if (lane == DISK_LANE_POOL) {
        struct pool_job *job = malloc(sizeof(*job));
        if (job != NULL) {
            *job = (struct pool_job){.uv = uv, .work = work};
            job->request.data = job;
            int result = uv_queue_work(uv->loop, &job->request, pool_run, pool_ended);
            KTH_ASSERT(result == 0); /* It fails only if the work function is NULL. */
            return;
        }
    }
    /* If the thread pool request cannot be allocated, the writer thread runs the work instead,
     * which is slower but safe. */
    disk_writer_run(uv->writer, work);
}

/* ---- Log writes through io_uring ---- */

/* Returns true if the writer thread must repeat the write, because it was short, interrupted or
 * unsupported. The thread then reports any error. I/O errors are never retried. */
static bool needs_writer_thread(const struct appending *appending, int result)
{
    if (result >= 0) return result != (int)appending->direct.size;
    return result == -EINVAL || result == -EOPNOTSUPP || result == -EINTR || result == -EAGAIN;
}

static void on_appended(struct ring_write *write, int result)
{
    struct disk_uv *uv = write->context;
    struct disk_append *append = uv->appending.append;
    struct disk_file *file = append->file;
    uv->appending.append = NULL;
    file->synced = result == (int)uv->appending.direct.size;
    direct_file_end(file->direct, &uv->appending.direct, file->synced);
    if (needs_writer_thread(&uv->appending, result)) {
        disk_writer_run(uv->writer, &append->work);
        return;
    }
    disk_times_count(&uv->ring_times, (uv_hrtime() - uv->appending.begin_ns) / 1000);
    append->status = result >= 0 ? KTH_OK : file_failed(file, &append->err, -result, "write");
    work_end(uv, &append->work);
}

/* Tries to append through io_uring, and returns false if the writer thread must be used. RWF_DSYNC
 * makes only this one write durable, so no earlier write may be waiting for a sync. */
static bool ring_append(struct disk_uv *uv, struct disk_append *append)
{
    struct appending *appending = &uv->appending;
    struct disk_file *file = append->file;
    if (uv->ring == NULL || appending->append != NULL || file->direct == NULL || !file->synced) {
        return false;
    }
    if (!direct_file_begin(file->direct, append->offset, append->pieces, 2, &appending->direct)) {
        return false;
    }
    appending->write = (struct ring_write){
        .fd = appending->direct.fd,
        .from = appending->direct.from,
        .size = appending->direct.size,
        .at = appending->direct.at,
        .done = on_appended,
        .context = uv,
    };
    if (!disk_ring_write(uv->ring, &appending->write)) return false;
    appending->append = append;
    appending->begin_ns = uv_hrtime();
    return true;
}

static void append_to_log(struct disk *disk, struct disk_append *append)
{
    struct disk_uv *uv = uv_of(disk);
    KTH_ASSERT(!uv->closing);
    uv->in_flight++;
    if (!ring_append(uv, append)) disk_writer_run(uv->writer, &append->work);
}

enum kth_status disk_uv_use_ring(struct disk_uv *disk, struct error *why)
{
    KTH_ASSERT(disk->ring == NULL);
    struct file_system info = file_system_of(disk->dir_fd);
    if (!info.syncs_writes) {
        return error_set(why, KTH_ERR_REFUSED, "io_uring writes are not known to be durable on %s",
                         info.name);
    }
    return disk_ring_open(disk->loop, &disk->ring, why);
}

bool disk_uv_has_ring(const struct disk_uv *disk)
{
    return disk->ring != NULL;
}

void disk_uv_submit(struct disk_uv *disk)
{
    if (disk->ring != NULL) disk_ring_submit(disk->ring);
}

/* ---- Opening and closing ---- */

static void watch_file(void *context, const char *name)
{
    disk_watch_add(context, name);
}

enum kth_status disk_uv_open(uv_loop_t *loop, const struct data_dir *dir, struct disk_uv **disk_out,
                             struct error *err)
{
    static const struct disk_ops ops = {
        .open = dir_open,
        .close = file_close,
        .read = file_read,
        .read_ahead = file_read_ahead,
        .write = file_write,
        .sync = file_sync,
        .reserve = file_reserve,
        .written_end = file_written_end,
        .size = file_size,
        .truncate = file_truncate,
        .discard = file_discard,
        .rename = dir_rename,
        .remove = dir_remove,
        .sync_dir = dir_sync,
        .list = dir_list,
        .free_bytes = dir_free_bytes,
        .allocated_bytes = dir_allocated_bytes,
        .run = run,
        .append = append_to_log,
    };
    struct disk_uv *uv = calloc(1, sizeof(*uv));
    if (uv != NULL) uv->watch = disk_watch_new(dir->dir_fd);
    if (uv == NULL || uv->watch == NULL) {
        free(uv);
        return error_set(err, KTH_ERR_NOMEM, "out of memory while opening the data directory");
    }
    uv->disk.ops = &ops;
    uv->loop = loop;
    uv->dir_fd = dir->dir_fd;
    fd_reserve_init(&uv->reserve, dir->dir_fd);
    enum kth_status status = dir_list(&uv->disk, watch_file, uv->watch, err);
    if (status == KTH_OK) status = disk_writer_open(loop, work_end, uv, &uv->writer, err);
    if (status != KTH_OK) {
        release(uv);
        return status;
    }
    struct error ignored;
    (void)disk_writer_open(loop, work_end, uv, &uv->yielding, &ignored);
    if (uv->yielding != NULL) disk_writer_yield(uv->yielding, YIELDING_NICE);
    *disk_out = uv;
    return KTH_OK;
}

struct disk *disk_uv_disk(struct disk_uv *disk)
{
    return &disk->disk;
}

struct disk_watch *disk_uv_watch(struct disk_uv *disk)
{
    return disk->watch;
}

void disk_uv_times(struct disk_uv *disk, struct disk_times *times_out)
{
    disk_writer_times(disk->writer, times_out);
    disk_times_add(times_out, &disk->ring_times);
}

void disk_uv_close(struct disk_uv *disk, void (*closed)(void *context), void *context)
{
    KTH_ASSERT(!disk->closing);
    disk->closing = true;
    disk->closed = closed;
    disk->closed_context = context;
    close_finish(disk);
}
