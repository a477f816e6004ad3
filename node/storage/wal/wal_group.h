/* wal_group.h - records that have gathered and go to the disk together: one write for each segment
 * they touch (nearly always one), one sync. Filled on the loop, written on the writer lane. */
#ifndef KTH_NODE_STORAGE_WAL_WAL_GROUP_H
#define KTH_NODE_STORAGE_WAL_WAL_GROUP_H

#include <stdbool.h>

#include "node/storage/wal/wal_segment.h"
#include "raft_fsm/base/buffer.h"

#define WAL_GROUP_RUNS_MAX 4u /* segments that one group may touch */

struct wal_run { /* records that lie one behind the other in one segment */
    uint64_t place;
    size_t at; /* in the group's bytes */
    size_t size;
    struct disk_file *writer; /* the segment's */
};

struct wal_group {
    struct buffer bytes;
    struct wal_run runs[WAL_GROUP_RUNS_MAX];
    size_t run_count;
    uint64_t op;     /* the last operation in it */
    uint64_t anchor; /* the place behind its last entry or reset; 0: none in it */
    uint64_t end;    /* the place behind it */
};

void wal_group_init(struct wal_group *group);
void wal_group_release(struct wal_group *group);
void wal_group_clear(struct wal_group *group);

/* True if a record may be added for another segment than the last one's. */
bool wal_group_can_move_on(const struct wal_group *group);

/* Adds a record at @place of @segment. False: no memory; the group is as it was. */
bool wal_group_put(struct wal_group *group, const struct wal_segment *segment, uint64_t place,
                   const struct wal_record *record, struct slice payload);

/* The bytes of the record at @place if they are in the group; NULL otherwise. */
const uint8_t *wal_group_find(const struct wal_group *group, uint64_t place);

/* Fills in what @append is to write, if all lies one behind the other in one segment; false: it does not. */
bool wal_group_as_one(const struct wal_group *group, struct disk_append *append);

/* Writes and syncs all. Blocks. */
enum kth_status wal_group_write(const struct wal_group *group, struct disk *disk,
                                struct error *err);

#endif
