/* startup_sync.h - Makes the files that a node starts from durable. The programs that copy or move
 * a data directory, such as cp, mv and rsync, sync nothing. */
#ifndef KTH_NODE_STORAGE_DISK_STARTUP_SYNC_H
#define KTH_NODE_STORAGE_DISK_STARTUP_SYNC_H

#include "raft_fsm/base/status.h"
#include "rpc/net/error.h"

/* Syncs the node's files in @dir_fd, and the directories above it on the same file system. Recovery
 * syncs @dir_fd itself. A file that is damaged or unreadable is left to the code that needs it.
 * Returns the status of disk_failed() if a sync fails. */
enum kth_status startup_sync(int dir_fd, struct error *err);

#endif
