/* verify.h - Offline verification of a data directory or a backup.
 *
 * Verification opens the directory with the normal startup code, through a disk wrapper that
 * discards all writes. It then applies every log entry and checks the invariants of the state. If
 * the directory passes, a node can start from it. If startup would fail, verification reports the
 * same error.
 *
 * The functions block. No node may be running on the directory. */
#ifndef KTH_NODE_REPLICA_STARTUP_VERIFY_H
#define KTH_NODE_REPLICA_STARTUP_VERIFY_H

#include "node/replica/cluster/members.h"
#include "node/replica/replica.h"

struct verified {
    uint64_t cluster_id; /* 0 if the directory was restored and has not started yet. */
    uint64_t node_id;
    uint64_t term;
    uint64_t voted_for;
    uint64_t snapshot_index; /* 0 if there is no snapshot. */
    uint64_t snapshot_digest;
    uint64_t first_index; /* First index of the log. */
    uint64_t last_index;  /* Less than first_index if the log is empty. */
    uint64_t digest;      /* Digest of the state after the last entry. */
    uint64_t wall_ms;     /* The leader's wall time at the last entry. */
    uint64_t state_bytes;
    struct members members; /* The newest configuration. Empty for a backup. */
    bool admits_anonymous;  /* An administrator has given `anonymous` a permission. */
};

/* Verifies the data directory on @disk without changing it. Pass the same @options as for startup;
 * id, members, disk and net need not be set. Returns KTH_ERR_NOT_FOUND if the directory is new. For
 * any other error, @err describes the problem. */
enum kth_status verify_directory(const struct replica_options *options, struct disk *disk,
                                 struct verified *verified_out, struct error *err);

/* Verifies the backup file @name on @disk. Fills in only the fields that a snapshot provides. */
enum kth_status verify_backup(const struct fsm_options *options, struct disk *disk,
                              const char *name, struct verified *verified_out, struct error *err);

#endif
