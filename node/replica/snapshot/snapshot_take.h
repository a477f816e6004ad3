/* snapshot_take.h - this node's own snapshots. */
#ifndef KTH_NODE_REPLICA_SNAPSHOT_SNAPSHOT_TAKE_H
#define KTH_NODE_REPLICA_SNAPSHOT_SNAPSHOT_TAKE_H

#include "node/interfaces/disk.h"
#include "node/storage/snapshot_file.h"

struct fsm;
struct fsm_snapshot;
struct replica;

/* One that is being written. */
struct snapshot_task {
    bool busy;
    struct fsm_snapshot *snapshot;
    struct fsm *fsm; /* the state machine that it is of */
    struct snapshot_meta meta;
    struct disk_work work;
    enum kth_status status;
    struct error err;
    uint64_t file_bytes;
    _Atomic uint64_t pieces; /* written since the node started; the pool thread counts them */
    uint64_t wanted_index;   /* somebody asked for one that covers this entry */
    uint64_t changed_index;  /* the last entry that changed something, as far as it was looked */
    uint64_t looked_index;
    uint64_t again_ms;  /* not before, after the disk was full */
    uint64_t failed_ms; /* when that was found; 0: never, or it was tried again since */
    bool wanted;        /* somebody asked for one: now, however short the log is */
    bool damaged;       /* the newest is: one takes its place, also at the same index */
};

void snapshot_take_consider(struct replica *r);

/* Writes @snapshot to a file of its own; on any thread. If memory runs out @err may stay as it is. */
enum kth_status snapshot_write(struct disk *disk, const struct snapshot_meta *meta,
                               struct fsm_snapshot *snapshot, uint64_t *bytes_out,
                               struct error *err);

#endif
