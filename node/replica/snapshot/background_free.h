/* background_free.h - Frees old state machines and deletes old snapshots on the thread pool, so
 * that the event loop does not stall. */
#ifndef KTH_NODE_REPLICA_SNAPSHOT_BACKGROUND_FREE_H
#define KTH_NODE_REPLICA_SNAPSHOT_BACKGROUND_FREE_H

#include "node/interfaces/disk.h"
#include "node/storage/snapshot_file.h"

#define FREE_LIST_MAX 8u

struct fsm;
struct replica;

struct free_list {
    struct { /* Either pointer may be NULL. */
        struct fsm *fsm;
        struct snapshot_reader *reader;
    } items[FREE_LIST_MAX];
    uint32_t count;
    uint64_t keep_index; /* Delete snapshots older than this index. If 0, delete none. */
};

struct background_free {
    bool busy; /* A pool thread owns the list `now`. */
    struct free_list now;
    struct free_list next;
    uint64_t retry_ms; /* Earliest time to retry deleting snapshots. */
    struct disk_work work;
    enum kth_status status; /* Result of deleting snapshots. */
    struct error err;
};

void background_free_add(struct replica *r, struct fsm *fsm,
                         struct snapshot_reader *reader); /* Either may be NULL. */
/* Deletes all snapshots older than r->snapshot. */
void background_free_old_snapshots(struct replica *r);
void background_free_check(struct replica *r); /* Retries postponed work. */
/* Frees all objects that are still queued. No pool thread may be working on them. */
void background_free_release(struct replica *r);

#endif
