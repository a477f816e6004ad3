/* offline_disk.h - Opens a data directory as a disk, for commands that run while the node is
 * stopped. */
#ifndef KTH_NODE_STORAGE_DISK_OFFLINE_DISK_H
#define KTH_NODE_STORAGE_DISK_OFFLINE_DISK_H

#include "node/storage/disk/disk_uv.h"

struct offline_disk { /* Must not be moved while it is open. */
    uv_loop_t loop;
    struct data_dir dir;
    struct disk_uv *disk;
};

/* Opens the directory @path. In read-only mode, the directory must exist and is not modified (see
 * data_dir_open_readonly()). */
enum kth_status offline_disk_open(struct offline_disk *offline, const char *path, bool readonly,
                                  struct error *err);
void offline_disk_close(struct offline_disk *offline);

#endif
