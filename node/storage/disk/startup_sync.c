#include "node/storage/disk/startup_sync.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/storage/disk/disk_file.h"
#include "node/storage/identity.h"

/* Even the sync of an unchanged file flushes the disk's cache, but concurrent syncs share a flush.
 * A single syncfs() would also wait for the writes of all other programs. */
#define THREADS_MAX      32
#define FILES_PER_THREAD 8

struct sync_list {
    int dir_fd;
    struct dirent **files;
    int count;
    atomic_int next;
    atomic_bool has_failed;
    struct error *err; /* Written by the thread that sets has_failed. */
};

/* Returns 0 or errno. EINVAL and EROFS mean that this kind of file has nothing to sync. */
static int sync_name(int dir_fd, const char *name)
{
    int fd = openat(dir_fd, name, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return errno == EMFILE || errno == ENFILE || errno == ENOMEM ? errno : 0;
    /* Unlike fdatasync(), fsync() covers a chown that followed the copy. */
    int failure = TEMP_FAILURE_RETRY(fsync(fd)) == 0 ? 0 : errno;
    (void)close(fd);
    return failure == EINVAL || failure == EROFS ? 0 : failure;
}

static void *sync_remaining(void *context)
{
    struct sync_list *list = context;
    for (int i = list->next++; i < list->count; i = list->next++) {
        const char *name = list->files[i]->d_name;
        int failure = sync_name(list->dir_fd, name);
        if (failure != 0 && !atomic_exchange(&list->has_failed, true)) {
            (void)disk_failed(list->err, failure, "sync", name);
        }
    }
    return NULL;
}

static int is_needed(const struct dirent *file)
{
    return identity_is_data(file->d_name) || strcmp(file->d_name, "identity") == 0;
}

static enum kth_status sync_files(int dir_fd, struct error *err)
{
    struct sync_list list = {.dir_fd = dir_fd, .err = err};
    list.count = scandirat(dir_fd, ".", &list.files, is_needed, NULL);
    if (list.count < 0) return error_sys(err, errno, "cannot list the data directory");
    pthread_t threads[THREADS_MAX];
    int started = 0;
    while (started < THREADS_MAX && started < list.count / FILES_PER_THREAD &&
           pthread_create(&threads[started], NULL, sync_remaining, &list) == 0) {
        started++;
    }
    (void)sync_remaining(&list);
    for (int i = 0; i < started; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    for (int i = 0; i < list.count; i++) {
        free(list.files[i]);
    }
    free(list.files);
    return list.has_failed ? err->status : KTH_OK;
}

/* Syncs the path to the data directory, any part of which a move may have created or renamed. */
static enum kth_status sync_parents(int dir_fd, struct error *err)
{
    static const char up[] = "../";
    char path[PATH_MAX];
    struct stat child;
    struct stat parent;
    if (fstat(dir_fd, &child) != 0) return error_sys(err, errno, "cannot read the data directory");
    for (size_t used = 0; used + sizeof(up) <= sizeof(path); used += strlen(up)) {
        memcpy(path + used, up, sizeof(up));
        if (fstatat(dir_fd, path, &parent, 0) != 0) break;
        if (parent.st_dev != child.st_dev || parent.st_ino == child.st_ino) break;
        int failure = sync_name(dir_fd, path);
        if (failure != 0) return disk_failed(err, failure, "sync the parent directory", path);
        child = parent;
    }
    return KTH_OK;
}

enum kth_status startup_sync(int dir_fd, struct error *err)
{
    enum kth_status status = sync_files(dir_fd, err);
    return status == KTH_OK ? sync_parents(dir_fd, err) : status;
}
