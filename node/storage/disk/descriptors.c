#include "node/storage/disk/descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <unistd.h>

void descriptors_init(struct descriptors *descriptors, int dir_fd)
{
    *descriptors = (struct descriptors){.dir_fd = dir_fd};
    (void)pthread_mutex_init(&descriptors->mutex, NULL);
    while (descriptors->count < DESCRIPTORS_KEPT) {
        int fd = fcntl(dir_fd, F_DUPFD_CLOEXEC, 0);
        if (fd < 0) return; /* descriptors_close() fills the reserve later. */
        descriptors->kept[descriptors->count++] = fd;
    }
}

void descriptors_release(struct descriptors *descriptors)
{
    while (descriptors->count > 0) {
        (void)close(descriptors->kept[--descriptors->count]);
    }
    (void)pthread_mutex_destroy(&descriptors->mutex);
}

static bool give_one(struct descriptors *descriptors)
{
    (void)pthread_mutex_lock(&descriptors->mutex);
    bool is_there = descriptors->count > 0;
    if (is_there) (void)close(descriptors->kept[--descriptors->count]);
    (void)pthread_mutex_unlock(&descriptors->mutex);
    return is_there;
}

int descriptors_open(struct descriptors *descriptors, const char *name, int flags)
{
    for (;;) {
        int fd = openat(descriptors->dir_fd, name, flags, 0600);
        int number = errno;
        if (fd >= 0) return fd;
        if (number == EINTR) continue;
        /* This loops because another thread may take the released descriptor first. */
        if ((number == EMFILE || number == ENFILE) && give_one(descriptors)) continue;
        errno = number;
        return -1;
    }
}

/* Claims a slot in the reserve for a descriptor that is about to be closed. Returns false if the
 * reserve is full. */
static bool wants_one(struct descriptors *descriptors)
{
    (void)pthread_mutex_lock(&descriptors->mutex);
    bool is_wanted = descriptors->count + descriptors->coming < DESCRIPTORS_KEPT;
    if (is_wanted) descriptors->coming++;
    (void)pthread_mutex_unlock(&descriptors->mutex);
    return is_wanted;
}

void descriptors_close(struct descriptors *descriptors, int fd)
{
    if (!wants_one(descriptors)) {
        (void)close(fd);
        return;
    }
    /* dup3() closes and reuses the descriptor atomically, so no other thread can take it. The call
     * is outside the mutex because closing a deleted file can be slow. */
    bool is_kept = dup3(descriptors->dir_fd, fd, O_CLOEXEC) == fd;
    (void)pthread_mutex_lock(&descriptors->mutex);
    descriptors->coming--;
    if (is_kept) descriptors->kept[descriptors->count++] = fd;
    (void)pthread_mutex_unlock(&descriptors->mutex);
    if (!is_kept) (void)close(fd);
}
