/* recovery.h - from a folder to a running replica. */
#ifndef KTH_NODE_REPLICA_STARTUP_RECOVERY_H
#define KTH_NODE_REPLICA_STARTUP_RECOVERY_H

#include <raft.h>

#include "node/storage/snapshot_file.h"

struct fsm;
struct fsm_options;
struct replica;

/* Entries of the log, until raft has started with them. */
struct recovered {
    struct raft_entry *entries;
    size_t count;
    size_t capacity;
};

enum kth_status recovery_open(struct replica *r, struct error *err);
enum kth_status recovery_bootstrap(struct replica *r, struct error *err);
/* The members as an entry of the log holds them; the bytes are the caller's to raft_free(). */
enum kth_status recovery_members(const struct replica *r, struct raft_buffer *to,
                                 struct error *err);
/* Appends r->members as the newest configuration to the log that was recovered. */
enum kth_status recovery_append_members(struct replica *r, struct error *err);
void recovery_release(struct replica *r);

struct restore_source {
    struct snapshot_reader *reader;
    uint64_t digest;          /* that the restored state must have */
    _Atomic uint64_t *pieces; /* counts the restored pieces; may be NULL */
};

/* Restores a state from the pieces of a snapshot, and checks its digest. Any thread. */
enum kth_status recovery_restore(const struct fsm_options *options, struct restore_source from,
                                 struct fsm **fsm_out, struct error *err);

/* bootstrap_driver.c: carries out what bootstrap.h asks for. */
enum kth_status bootstrap_driver_open(struct replica *r, struct error *err);
void bootstrap_driver_run(struct replica *r);
/* Writes the identity of the folder, as things are. */
enum kth_status bootstrap_driver_store(struct replica *r, bool founding, struct error *err);
void bootstrap_driver_joined(
    struct replica *r); /* stores that it has joined, once its log is on disk */

#endif
