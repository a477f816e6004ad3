/* descriptors.h - file descriptors that are kept for a node's own files: clients may take all others, and who cannot
 * open what it has on disk can neither vote nor write. Any thread. */
#ifndef KTH_NODE_STORAGE_DISK_DESCRIPTORS_H
#define KTH_NODE_STORAGE_DISK_DESCRIPTORS_H

#include <pthread.h>

#define DESCRIPTORS_KEPT \
    32u /* more than a node opens at once, beside what it has open all the time */

struct descriptors {
    pthread_mutex_t mutex;
    int dir_fd;
    int kept[DESCRIPTORS_KEPT]; /* the folder's, once more */
    unsigned count;
    unsigned coming; /* files that are being closed */
};

/* @dir_fd stays the caller's and must outlive it. */
void descriptors_init(struct descriptors *descriptors, int dir_fd);
void descriptors_release(struct descriptors *descriptors);

/* openat(2) in the folder, with one of those that are kept if there is no other. */
int descriptors_open(struct descriptors *descriptors, const char *name, int flags);

/* close(2); it is kept if one is missing. */
void descriptors_close(struct descriptors *descriptors, int fd);

#endif
