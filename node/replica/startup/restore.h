/* restore.h - the first folder of a new cluster that begins with the state of a backup.
 *
 * Each founding member restores the same backup into its new, empty folder before it starts for the first
 * time; then they found the cluster as always, and refuse each other if one of them began with something
 * else. The new cluster has an id of its own; sessions and leases of the old one do not count
 * (fsm_reset_after_restore()). Blocks; no node runs on the folder. */
#ifndef KTH_NODE_REPLICA_STARTUP_RESTORE_H
#define KTH_NODE_REPLICA_STARTUP_RESTORE_H

#include "node/replica/replica.h"

struct restored {
    uint64_t index; /* of the last entry of the old cluster that is in it */
    uint64_t wall_ms;
    uint64_t digest;
};

/* Reads the backup called @name of @from, and writes to options->disk; of @options id, members, disk, fsm,
 * seed and segment_bytes are used. KTH_ERR_REFUSED: the folder is not new. KTH_ERR_CORRUPT,
 * KTH_ERR_FORMAT, KTH_ERR_VERSION: it is no sound backup, and nothing was written. After any other
 * error the folder is unfinished, and no node starts on it: it is to be emptied. */
enum kth_status restore_folder(const struct replica_options *options, struct disk *from,
                               const char *name, struct restored *restored_out, struct error *err);

#endif
