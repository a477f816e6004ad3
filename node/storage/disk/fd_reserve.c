#include "node/storage/disk/fd_reserve.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

void fd_reserve_init(struct fd_reserve *reserve, int dir_fd)
{
    *reserve = (struct fd_reserve){.dir_fd = dir_fd};
    (void)pthread_mutex_init(&reserve->mutex, NULL);
    while (reserve->count < FD_RESERVE_SIZE) {
        int fd = fcntl(dir_fd, F_DUPFD_CLOEXEC, 0);
        if (fd < 0) return; /* fd_reserve_close() fills the reserve later. */
        reserve->fds[reserve->count++] = fd;
    }
}

void fd_reserve_release(struct fd_reserve *reserve)
{
    while (reserve->count > 0) {
        (void)close(reserve->fds[--reserve->count]);
    }
    (void)pthread_mutex_destroy(&reserve->mutex);
}

static bool release_one(struct fd_reserve *reserve)
{
    (void)pthread_mutex_lock(&reserve->mutex);
    bool is_there = reserve->count > 0;
    if (is_there) (void)close(reserve->fds[--reserve->count]);
    (void)pthread_mutex_unlock(&reserve->mutex);
    return is_there;
}

int fd_reserve_open(struct fd_reserve *reserve, const char *name, int flags)
{
    for (;;) {
        int fd = openat(reserve->dir_fd, name, flags, 0600);
        int number = errno;
        if (fd >= 0) return fd;
        if (number == EINTR) continue;
        /* Free a reserved descriptor and retry. Another thread may take the freed descriptor first,
         * so several attempts can be necessary. */
        if ((number == EMFILE || number == ENFILE) && release_one(reserve)) continue;
        errno = number;
        return -1;
    }
}

/* Claims a slot in the reserve for a descriptor that is about to be closed. Returns false if the
 * reserve is full. */
static bool claim_slot(struct fd_reserve *reserve)
{
    (void)pthread_mutex_lock(&reserve->mutex);
    bool is_wanted = reserve->count + reserve->closing < FD_RESERVE_SIZE;
    if (is_wanted) reserve->closing++;
    (void)pthread_mutex_unlock(&reserve->mutex);
    return is_wanted;
}

void fd_reserve_close(struct fd_reserve *reserve, int fd)
{
    if (!claim_slot(reserve)) {
        (void)close(fd);
        return;
    }
    /* dup3() closes the file and reuses its descriptor number atomically, so no other thread can
     * take the number. The mutex is not held, because closing a deleted file can be slow. */
    bool is_kept = dup3(reserve->dir_fd, fd, O_CLOEXEC) == fd;
    (void)pthread_mutex_lock(&reserve->mutex);
    reserve->closing--;
    if (is_kept) reserve->fds[reserve->count++] = fd;
    (void)pthread_mutex_unlock(&reserve->mutex);
    if (!is_kept) (void)close(fd);
}
