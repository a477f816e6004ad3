/* background_free.h - what is large and not needed any more goes on a pool thread. */
#ifndef KTH_NODE_REPLICA_SNAPSHOT_BACKGROUND_FREE_H
#define KTH_NODE_REPLICA_SNAPSHOT_BACKGROUND_FREE_H

#include "node/interfaces/disk.h"
#include "node/storage/snapshot_file.h"

#define FREE_BATCH_MAX 8u

struct fsm;
struct replica;

struct free_batch {
    struct { /* either may be NULL */
        struct fsm *fsm;
        struct snapshot_reader *reader;
    } items[FREE_BATCH_MAX];
    uint32_t count;
    uint64_t keep_index; /* snapshots before this one go; 0: none */
};

struct background_free {
    bool busy; /* a pool thread has `now` */
    struct free_batch now;
    struct free_batch next;
    uint64_t again_ms; /* no snapshots are removed before */
    struct disk_work work;
    enum kth_status status; /* of removing snapshots */
    struct error err;
};

void background_free_add(struct replica *r, struct fsm *fsm,
                         struct snapshot_reader *reader); /* or NULL */
void background_free_old_snapshots(struct replica *r);    /* all before r->snapshot */
void background_free_check(struct replica *r);            /* what could not be done before */
void background_free_release(struct replica *r);          /* at the end, when no thread is at it */

#endif
