/* descriptors.h - A reserve of file descriptors for the node's data files.
 *
 * Client connections can use up all other descriptors, and a node that cannot open its files can
 * neither vote nor write. Thread-safe. */
#ifndef KTH_NODE_STORAGE_DISK_DESCRIPTORS_H
#define KTH_NODE_STORAGE_DISK_DESCRIPTORS_H

#include <pthread.h>

#define DESCRIPTORS_KEPT \
    32u /* More than a node opens at once, apart from its permanently open files. */

struct descriptors {
    pthread_mutex_t mutex;
    int dir_fd;
    int kept[DESCRIPTORS_KEPT]; /* Duplicates of dir_fd, held as placeholders. */
    unsigned count;
    unsigned coming; /* Files being closed whose descriptors will refill the reserve. */
};

/* Fills the reserve. The caller owns @dir_fd and must keep it open while the reserve exists. */
void descriptors_init(struct descriptors *descriptors, int dir_fd);
void descriptors_release(struct descriptors *descriptors);

/* Calls openat(2) in the directory and returns its result. Uses a reserved descriptor if no other
 * is available. */
int descriptors_open(struct descriptors *descriptors, const char *name, int flags);

/* Closes @fd, and keeps the descriptor if the reserve is not full. */
void descriptors_close(struct descriptors *descriptors, int fd);

#endif
