/* verify.h - a data folder or a backup read from end to end while no node runs on it.
 *
 * The folder is opened by the very code that a start uses, over a disk that changes nothing; then each entry
 * of the log is applied, and everything in the state is recounted. So what is sound here starts, and
 * what is not is refused in the same words. Blocks. */
#ifndef KTH_NODE_REPLICA_STARTUP_VERIFY_H
#define KTH_NODE_REPLICA_STARTUP_VERIFY_H

#include "node/replica/replica.h"

struct verified {
    uint64_t cluster_id; /* 0: the folder was restored from a backup and has not started yet */
    uint64_t node_id;
    uint64_t term;
    uint64_t voted_for;
    uint64_t snapshot_index; /* 0: none */
    uint64_t snapshot_digest;
    uint64_t first_index; /* of the log */
    uint64_t last_index;  /* below first_index: it is empty */
    uint64_t digest;      /* of the state after the last entry */
    uint64_t wall_ms;     /* when that was, for the leader */
    uint64_t state_bytes;
};

/* @disk is only read. @options: as for a start; id, members, disk and net are filled in. KTH_ERR_NOT_FOUND:
 * the folder is new. Anything else but KTH_OK: @err says what is wrong. */
enum kth_status verify_folder(const struct replica_options *options, struct disk *disk,
                              struct verified *verified_out, struct error *err);

/* The same for the backup called @name of @disk: only what a snapshot holds is filled in. */
enum kth_status verify_backup(const struct fsm_options *options, struct disk *disk,
                              const char *name, struct verified *verified_out, struct error *err);

#endif
