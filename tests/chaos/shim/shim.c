/* shim.c - An LD_PRELOAD library that makes a node's disk slow, fail or lose unsynced data, and
 * shifts its wall clock. See control.h for the controls.
 *
 * It replaces only the calls that node/storage makes. Before each write it saves the old bytes
 * in the undo log, so that the test can restore them after a kill to simulate a power failure. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "tests/chaos/shim/bandwidth.h"
#include "tests/chaos/shim/control.h"

#define OPEN_MAX       65536u /* changes that are not synced */
#define BURIED_MAX     1024u
#define HOLE_BYTES_MAX 1048576 /* Larger holes are durable at once, to keep the undo log small. */

typedef ssize_t pwritev_function(int fd, const struct iovec *pieces, int count, off_t offset);
typedef int sync_function(int fd);
typedef int cut_function(int fd, off_t size);
typedef int allocate_function(int fd, int mode, off_t offset, off_t size);
typedef int open_function(int folder, const char *name, int flags, ...);
typedef int rename_function(int from_folder, const char *from, int to_folder, const char *to);
typedef int remove_function(int folder, const char *name, int flags);
typedef int clock_function(clockid_t clock, struct timespec *time);

static struct {
    struct shim_control *control;
    pthread_mutex_t lock; /* guards the diary */
    int diary;            /* -1: none is kept */
    int graves;
    uint64_t number; /* of the last entry */
    struct {
        uint64_t number;
        uint64_t file; /* 0 for a directory operation. */
    } open[OPEN_MAX];
    unsigned open_count;
    uint64_t buried[BURIED_MAX];
    unsigned buried_count;
    pwritev_function *pwritev;
    sync_function *fdatasync;
    sync_function *fsync;
    cut_function *ftruncate;
    allocate_function *fallocate;
    open_function *openat;
    rename_function *renameat;
    remove_function *unlinkat;
    clock_function *clock_gettime;
} shim = {.lock = PTHREAD_MUTEX_INITIALIZER, .diary = -1, .graves = -1};

/* dlsym() gives an object pointer; POSIX says that it may be called. */
static void real(const char *name, void *to)
{
    void *found = dlsym(RTLD_NEXT, name);
    if (found == NULL) abort();
    memcpy(to, &found, sizeof(found));
}

/* ---- The diary ---- */

static void diary_write(struct diary_entry *entry, const void *bytes)
{
    struct iovec pieces[2] = {{.iov_base = entry, .iov_len = sizeof(*entry)}};
    union {
        const void *in;
        void *out;
    } cast = {.in = bytes};
    pieces[1] = (struct iovec){.iov_base = cast.out, .iov_len = entry->bytes};
    entry->number = ++shim.number;
    ssize_t size = (ssize_t)(sizeof(*entry) + entry->bytes);
    if (writev(shim.diary, pieces, entry->bytes > 0 ? 2 : 1) != size) abort();
}

static void open_add(const struct diary_entry *entry)
{
    bool names = entry->kind >= DIARY_CREATE;
    if (shim.open_count == OPEN_MAX) abort();
    shim.open[shim.open_count].number = entry->number;
    shim.open[shim.open_count++].file = names ? 0 : entry->file;
}

static void open_settle(uint64_t file, uint64_t until)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < shim.open_count; i++) {
        bool durable = shim.open[i].file == file && shim.open[i].number <= until;
        if (!durable) shim.open[kept++] = shim.open[i];
    }
    shim.open_count = kept;
}

/* A change that waits for its sync. */
static void diary_add(struct diary_entry *entry, const void *bytes)
{
    diary_write(entry, bytes);
    open_add(entry);
}

static void grave_name(char name[32], uint64_t number)
{
    (void)snprintf(name, 32, "%llu", (unsigned long long)number);
}

/* All changes of @file up to @until are durable. Once nothing is open the diary begins anew. */
static void diary_settle(uint64_t file, uint64_t until)
{
    open_settle(file, until);
    if (shim.open_count == 0) {
        (void)shim.ftruncate(shim.diary, 0);
        (void)lseek(shim.diary, 0, SEEK_SET);
        for (unsigned i = 0; i < shim.buried_count; i++) {
            char grave[32];
            grave_name(grave, shim.buried[i]);
            (void)shim.unlinkat(shim.graves, grave, 0);
        }
        shim.buried_count = 0;
        return;
    }
    struct diary_entry entry = {
        .kind = file == 0 ? DIARY_FOLDER : DIARY_SYNC, .file = file, .until = until};
    diary_write(&entry, NULL);
}

/* Reads what is there: not through @fd, which may want whole pages at aligned addresses. */
static bool read_there(int fd, void *to, size_t size, off_t offset)
{
    char name[64];
    (void)snprintf(name, sizeof(name), "/proc/self/fd/%d", fd);
    int again = shim.openat(AT_FDCWD, name, O_RDONLY | O_CLOEXEC);
    bool whole = again >= 0 && pread(again, to, size, offset) == (ssize_t)size;
    if (again >= 0) (void)close(again);
    return whole;
}

/* What lies in the file from @offset on, for an entry of @kind. */
static void diary_keep(int fd, enum diary_kind kind, off_t offset, size_t size)
{
    struct stat about;
    if (fstat(fd, &about) != 0 || !S_ISREG(about.st_mode)) return;
    size_t there = about.st_size > offset ? (size_t)(about.st_size - offset) : 0;
    if (there > size) there = size;
    void *bytes = malloc(there + 1);
    if (bytes == NULL || !read_there(fd, bytes, there, offset)) abort();
    struct diary_entry entry = {.kind = kind,
                                .bytes = (uint32_t)there,
                                .file = about.st_ino,
                                .offset = (uint64_t)offset,
                                .size = (uint64_t)about.st_size,
                                .written = size};
    diary_add(&entry, bytes);
    free(bytes);
}

/* Gives what @name is now a second name, under which it outlives its removal. 0: there is none. */
static uint64_t bury(int folder, const char *name)
{
    char grave[32];
    uint64_t number = shim.number + 1;
    grave_name(grave, number);
    (void)shim.unlinkat(shim.graves, grave, 0);
    if (linkat(folder, name, shim.graves, grave, 0) != 0) return 0;
    if (shim.buried_count == BURIED_MAX) abort();
    shim.buried[shim.buried_count++] = number;
    return number;
}

/* A process that was killed leaves what it had not synced to the next one, which reads it as if it were
 * durable: a power failure takes it all the same. */
static void diary_resume(void)
{
    struct diary_entry entry;
    off_t end = 0;
    while (pread(shim.diary, &entry, sizeof(entry), end) == (ssize_t)sizeof(entry)) {
        struct stat about;
        if (fstat(shim.diary, &about) != 0) abort();
        off_t next = end + (off_t)(sizeof(entry) + entry.bytes);
        if (next > about.st_size) break; /* it died while it wrote this, before the change itself */
        end = next;
        shim.number = entry.number;
        if (entry.kind == DIARY_SYNC || entry.kind == DIARY_FOLDER) {
            open_settle(entry.kind == DIARY_FOLDER ? 0 : entry.file, entry.until);
            continue;
        }
        open_add(&entry);
        bool buried = (entry.kind == DIARY_REMOVE || entry.kind == DIARY_RENAME) && entry.file != 0;
        if (buried && shim.buried_count < BURIED_MAX) shim.buried[shim.buried_count++] = entry.file;
    }
    if (shim.ftruncate(shim.diary, end) != 0 || lseek(shim.diary, end, SEEK_SET) != end) abort();
}

static void diary_start(const char *path)
{
    char name[4096];
    (void)snprintf(name, sizeof(name), "%s%s", path, SHIM_DIARY);
    shim.diary = shim.openat(AT_FDCWD, name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    (void)snprintf(name, sizeof(name), "%s%s", path, SHIM_GRAVES);
    (void)mkdir(name, 0700);
    shim.graves = shim.openat(AT_FDCWD, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (shim.diary < 0 || shim.graves < 0) abort();
    diary_resume();
}

static bool has_diary(const char *name)
{
    return shim.diary >= 0 && name[0] != '/' && strlen(name) < DIARY_NAME_MAX;
}

__attribute__((constructor)) static void start(void)
{
    real("pwritev", &shim.pwritev);
    real("fdatasync", &shim.fdatasync);
    real("fsync", &shim.fsync);
    real("ftruncate", &shim.ftruncate);
    real("fallocate", &shim.fallocate);
    real("openat", &shim.openat);
    real("renameat", &shim.renameat);
    real("unlinkat", &shim.unlinkat);
    real("clock_gettime", &shim.clock_gettime);
    const char *path = getenv(SHIM_VARIABLE);
    int fd = path == NULL ? -1 : shim.openat(AT_FDCWD, path, O_RDWR | O_CLOEXEC);
    if (fd < 0) return;
    void *page = mmap(NULL, sizeof(*shim.control), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    (void)close(fd);
    if (page == MAP_FAILED) abort();
    shim.control = page;
    if (atomic_load(&shim.control->diary) != 0) diary_start(path);
    atomic_store(&shim.control->loaded, 1);
}

/* ---- Trouble ---- */

static void stall(uint32_t us)
{
    struct timespec rest = {.tv_sec = us / 1000000, .tv_nsec = (long)(us % 1000000) * 1000};
    while (us > 0 && nanosleep(&rest, &rest) != 0 && errno == EINTR) {
    }
}

/* True: this call fails, with errno set. */
static bool fails(uint32_t failure)
{
    if (failure == 0) return false;
    uint32_t left = atomic_load(&shim.control->failures_left);
    if (left == 0) return false;
    if (left != UINT32_MAX) atomic_fetch_sub(&shim.control->failures_left, 1);
    errno = (int)failure;
    return true;
}

/* ---- What the node calls instead of libc's ---- */

ssize_t pwritev(int fd, const struct iovec *pieces, int count, off_t offset)
{
    if (shim.control == NULL) return shim.pwritev(fd, pieces, count, offset);
    stall(atomic_load(&shim.control->write_us));
    if (fails(atomic_load(&shim.control->write_failure))) return -1;
    size_t size = 0;
    for (int i = 0; i < count; i++) {
        size += pieces[i].iov_len;
    }
    if (atomic_load(&shim.control->disk_mb_per_s) != 0) bandwidth_write(fd, size);
    if (shim.diary < 0) return shim.pwritev(fd, pieces, count, offset);
    (void)pthread_mutex_lock(&shim.lock);
    diary_keep(fd, DIARY_WRITE, offset, size);
    ssize_t done = shim.pwritev(fd, pieces, count, offset);
    (void)pthread_mutex_unlock(&shim.lock);
    return done;
}

ssize_t pwrite(int fd, const void *bytes, size_t size, off_t offset)
{
    union {
        const void *in;
        void *out;
    } cast = {.in = bytes};
    const struct iovec piece = {.iov_base = cast.out, .iov_len = size};
    return pwritev(fd, &piece, 1, offset);
}

static int sync_with(sync_function *function, int fd)
{
    if (shim.control == NULL) return function(fd);
    (void)pthread_mutex_lock(&shim.lock);
    uint64_t until = shim.number; /* what is written from now on is not covered */
    (void)pthread_mutex_unlock(&shim.lock);
    stall(atomic_load(&shim.control->sync_us));
    stall(bandwidth_sync_us(fd, atomic_load(&shim.control->disk_mb_per_s)));
    if (fails(atomic_load(&shim.control->sync_failure))) return -1;
    if (shim.diary < 0) return function(fd);
    if (atomic_load(&shim.control->sync_lies) != 0) return 0;
    /* With a diary nothing is lost but by it: the disk itself need not be waited for. */
    struct stat about;
    if (fstat(fd, &about) != 0) return -1;
    (void)pthread_mutex_lock(&shim.lock);
    diary_settle(S_ISDIR(about.st_mode) ? 0 : about.st_ino, until);
    (void)pthread_mutex_unlock(&shim.lock);
    return 0;
}

int fdatasync(int fd)
{
    return sync_with(shim.fdatasync, fd);
}

int fsync(int fd)
{
    return sync_with(shim.fsync, fd);
}

int ftruncate(int fd, off_t size)
{
    if (shim.diary < 0) return shim.ftruncate(fd, size);
    (void)pthread_mutex_lock(&shim.lock);
    diary_keep(fd, DIARY_CUT, size, UINT32_MAX);
    int result = shim.ftruncate(fd, size);
    (void)pthread_mutex_unlock(&shim.lock);
    return result;
}

int fallocate(int fd, int mode, off_t offset, off_t size)
{
    if (shim.control == NULL || (mode & FALLOC_FL_PUNCH_HOLE) == 0) {
        return shim.fallocate(fd, mode, offset, size);
    }
    if (fails(atomic_load(&shim.control->write_failure))) return -1;
    atomic_fetch_add(&shim.control->holes, 1);
    if (shim.diary < 0 || size > HOLE_BYTES_MAX) return shim.fallocate(fd, mode, offset, size);
    (void)pthread_mutex_lock(&shim.lock);
    diary_keep(fd, DIARY_HOLE, offset, (size_t)size);
    int result = shim.fallocate(fd, mode, offset, size);
    (void)pthread_mutex_unlock(&shim.lock);
    return result;
}

int openat(int folder, const char *name, int flags, ...)
{
    va_list list;
    va_start(list, flags);
    mode_t mode = (flags & O_CREAT) != 0 ? va_arg(list, mode_t) : 0;
    va_end(list);
    if ((flags & O_CREAT) == 0 || !has_diary(name)) return shim.openat(folder, name, flags, mode);
    (void)pthread_mutex_lock(&shim.lock);
    bool is_new = faccessat(folder, name, F_OK, 0) != 0;
    struct diary_entry entry = {.kind = DIARY_CREATE};
    (void)snprintf(entry.name, sizeof(entry.name), "%s", name);
    if (is_new) diary_add(&entry, NULL);
    int fd = shim.openat(folder, name, flags, mode);
    (void)pthread_mutex_unlock(&shim.lock);
    return fd;
}

int renameat(int from_folder, const char *from, int to_folder, const char *to)
{
    if (!has_diary(from) || !has_diary(to)) {
        return shim.renameat(from_folder, from, to_folder, to);
    }
    (void)pthread_mutex_lock(&shim.lock);
    struct diary_entry entry = {.kind = DIARY_RENAME, .file = bury(to_folder, to)};
    (void)snprintf(entry.name, sizeof(entry.name), "%s", from);
    (void)snprintf(entry.to, sizeof(entry.to), "%s", to);
    diary_add(&entry, NULL);
    int result = shim.renameat(from_folder, from, to_folder, to);
    (void)pthread_mutex_unlock(&shim.lock);
    return result;
}

int unlinkat(int folder, const char *name, int flags)
{
    if (!has_diary(name)) return shim.unlinkat(folder, name, flags);
    (void)pthread_mutex_lock(&shim.lock);
    struct diary_entry entry = {.kind = DIARY_REMOVE, .file = bury(folder, name)};
    (void)snprintf(entry.name, sizeof(entry.name), "%s", name);
    diary_add(&entry, NULL);
    int result = shim.unlinkat(folder, name, flags);
    (void)pthread_mutex_unlock(&shim.lock);
    return result;
}

int clock_gettime(clockid_t clock, struct timespec *time)
{
    /* A sanitizer's allocator reads the clock before the constructor runs, even inside dlsym(). */
    if (shim.clock_gettime == NULL) return (int)syscall(SYS_clock_gettime, clock, time);
    int result = shim.clock_gettime(clock, time);
    bool wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
    if (result != 0 || shim.control == NULL) return result;
    if (!wall && clock != CLOCK_MONOTONIC && clock != CLOCK_MONOTONIC_COARSE) return 0;
    int64_t step =
        wall ? atomic_load(&shim.control->wall_step_ms) : atomic_load(&shim.control->mono_step_ms);
    int64_t ns = time->tv_nsec + step % 1000 * 1000000;
    time->tv_sec += step / 1000 + (ns < 0 ? -1 : ns / 1000000000);
    time->tv_nsec = ns < 0 ? ns + 1000000000 : ns % 1000000000;
    return 0;
}
