/* data_dir.h - the folder on a real file system: made 0700 if it is missing, locked so that two
 * servers never share one, on real files only (the simulator has no such thing). */
#ifndef KTH_NODE_STORAGE_DISK_DATA_DIR_H
#define KTH_NODE_STORAGE_DISK_DATA_DIR_H

#include "raft_fsm/base/status.h"
#include "rpc/net/error.h"

struct data_dir {
    int dir_fd;
    int lock_fd;
};

/* Makes @path (one level) if it is missing, and takes the right to write from its group; one that all others may
 * write to is refused. Waits until the last write of a process that was killed has landed. KTH_ERR_BUSY: another process
 * holds it. The caller ends it with data_dir_close(). */
enum kth_status data_dir_open(const char *path, struct data_dir *dir_out, struct error *err);
/* Opens a folder that is there to look at it, and changes nothing. KTH_ERR_BUSY: a node runs on it. */
enum kth_status data_dir_look(const char *path, struct data_dir *dir_out, struct error *err);
void data_dir_close(struct data_dir *dir);

/* A start reads all files from end to end: the system may fetch the log while the snapshot is restored. */
void data_dir_read_ahead(const struct data_dir *dir);

#endif
