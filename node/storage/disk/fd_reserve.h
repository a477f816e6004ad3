/* fd_reserve.h - A reserve of file descriptors for the node's data files.
 *
 * Client connections can use up all other descriptors, and a node that cannot open its files can
 * neither vote nor write. Thread-safe. */
#ifndef KTH_NODE_STORAGE_DISK_FD_RESERVE_H
#define KTH_NODE_STORAGE_DISK_FD_RESERVE_H

#include <pthread.h>

/* Exceeds the number of files that a node opens at once, not counting the files that always stay
 * open. */
#define FD_RESERVE_SIZE 32u

struct fd_reserve {
    pthread_mutex_t mutex;
    int dir_fd;
    int fds[FD_RESERVE_SIZE]; /* Duplicates of dir_fd, held as placeholders. */
    unsigned count;
    /* Number of files that are being closed and whose descriptors will refill the reserve. */
    unsigned closing;
};

/* Fills the reserve. The caller owns @dir_fd and must keep it open while the reserve exists. */
void fd_reserve_init(struct fd_reserve *reserve, int dir_fd);
void fd_reserve_release(struct fd_reserve *reserve);

/* Calls openat(2) in the directory and returns its result. Uses a reserved descriptor if no other
 * is available. */
int fd_reserve_open(struct fd_reserve *reserve, const char *name, int flags);

/* Closes the file @fd. If the reserve is not full, the descriptor number is added to the
 * reserve. */
void fd_reserve_close(struct fd_reserve *reserve, int fd);

#endif
