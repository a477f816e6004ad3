/* data_dir.h - Creates and locks the data directory, so that two nodes can never share one.
 *
 * This module works on a real file system only. The simulator does not use it. */
#ifndef KTH_NODE_STORAGE_DISK_DATA_DIR_H
#define KTH_NODE_STORAGE_DISK_DATA_DIR_H

#include "raft_fsm/base/status.h"
#include "rpc/net/error.h"

struct data_dir {
    int dir_fd;
    int lock_fd;
};

/* Opens and locks the directory @path. A missing directory is created with mode 0700, but its
 * parents are not. Removes the group's write permission and rejects a world-writable directory.
 * Waits for any write that a killed process left in flight.
 *
 * Returns KTH_ERR_BUSY if another process holds the lock. Release the directory with
 * data_dir_close(). */
enum kth_status data_dir_open(const char *path, struct data_dir *dir_out, struct error *err);

/* Works like data_dir_open(), for a command that root may run on behalf of the service. An empty
 * directory of root's goes to its parent's owner, and a new lock file to the directory's owner. */
enum kth_status data_dir_open_for_repair(const char *path, struct data_dir *dir_out,
                                         struct error *err);

/* Gives the new file @fd to the node's user, if the process runs as root. That user is the owner of
 * the lock file, which is never replaced. */
void data_dir_adopt(int dir_fd, int fd);
/* Opens an existing directory without changing it. Returns KTH_ERR_BUSY if a node is using it. */
enum kth_status data_dir_open_readonly(const char *path, struct data_dir *dir_out,
                                       struct error *err);
void data_dir_close(struct data_dir *dir);

/* Returns KTH_ERR_IO if the process has no permission to read a payload file or, with @for_writing,
 * to write one. Those files are opened only when they are needed, and a failed read would then
 * count as damage. */
enum kth_status data_dir_check_payloads(const struct data_dir *dir, bool for_writing,
                                        struct error *err);

/* Asks the kernel to prefetch all files but the payloads. Startup reads those files in full, so the
 * log can be fetched while the snapshot is being restored. */
void data_dir_read_ahead(const struct data_dir *dir);

#endif
