/* recovery.h - Recovers a replica from its data directory at startup. */
#ifndef KTH_NODE_REPLICA_STARTUP_RECOVERY_H
#define KTH_NODE_REPLICA_STARTUP_RECOVERY_H

#include <raft.h>

#include "node/storage/snapshot_file.h"

struct fsm;
struct fsm_options;
struct replica;

/* The recovered log entries, which are kept until libraft has started. */
struct recovered {
    struct raft_entry *entries;
    size_t count;
    size_t capacity;
};

enum kth_status recovery_open(struct replica *r, struct error *err);
enum kth_status recovery_bootstrap(struct replica *r, struct error *err);
/* Encodes r->members as the payload of a log entry. Release the buffer with raft_free(). */
enum kth_status recovery_members(const struct replica *r, struct raft_buffer *to,
                                 struct error *err);
/* Appends r->members to the recovered log as the newest configuration, in a new term. */
enum kth_status recovery_append_members(struct replica *r, struct error *err);
void recovery_release(struct replica *r);

struct restore_source {
    struct snapshot_reader *reader;
    uint64_t digest;          /* The digest that the restored state must have. */
    _Atomic uint64_t *pieces; /* Counts the restored pieces. May be NULL. */
};

/* Restores a state machine from a snapshot and checks its digest. May be called on any thread. */
enum kth_status recovery_restore(const struct fsm_options *options, struct restore_source from,
                                 struct fsm **fsm_out, struct error *err);

/* bootstrap_driver.c */
enum kth_status bootstrap_driver_open(struct replica *r, struct error *err);
void bootstrap_driver_run(struct replica *r);
/* Writes the identity file from the replica's current state. */
enum kth_status bootstrap_driver_store(struct replica *r, bool founding, struct error *err);
void bootstrap_driver_joined(
    struct replica *r); /* Clears the joining flag once the log is on disk. */

#endif
