/* wal_group.h - Group commit: a buffer of records that are written and synced together.
 *
 * A group needs one write and one sync for each segment that it touches, which is nearly always
 * one. The loop thread fills the group, and the disk's writer queue writes it. */
#ifndef KTH_NODE_STORAGE_WAL_WAL_GROUP_H
#define KTH_NODE_STORAGE_WAL_WAL_GROUP_H

#include "node/storage/wal/wal_segment.h"
#include "raft_fsm/base/buffer.h"

#define WAL_GROUP_RUNS_MAX 4u /* Maximum number of segments that one group touches. */

struct wal_run { /* Contiguous records in one segment. */
    uint64_t pos;
    size_t at; /* Offset in the group's buffer. */
    size_t size;
    uint32_t fill_end; /* If not 0, zeros follow up to this offset. See wal_segment_filled_end(). */
    struct disk_file *writer; /* The segment's write handle. */
};

struct wal_group {
    struct buffer bytes;
    struct wal_run runs[WAL_GROUP_RUNS_MAX];
    size_t run_count;
    uint64_t op;     /* Last operation in the group. */
    uint64_t anchor; /* Position after the last entry or reset, or 0 if the group has none. */
    uint64_t end;    /* Position after the last record. */
};

void wal_group_init(struct wal_group *group);
void wal_group_release(struct wal_group *group);
void wal_group_clear(struct wal_group *group);

/* Returns true if the group can take records for one more segment. */
bool wal_group_can_add_segment(const struct wal_group *group);

/* Adds a record at the given position in @segment. Returns false and leaves the group unchanged if
 * allocation fails. */
bool wal_group_put(struct wal_group *group, const struct wal_segment *segment, uint64_t pos,
                   const struct wal_record *record, struct slice payload);

/* Returns the bytes of the record at the given position, or NULL if the record is not in the
 * group. */
const uint8_t *wal_group_find(const struct wal_group *group, uint64_t pos);

/* Describes the group as a single write in @append. Returns false unless the records are contiguous
 * in one segment, and need no zeros beyond their last page. */
bool wal_group_to_append(const struct wal_group *group, struct disk_append *append);

/* Writes and syncs all records. Blocks. */
enum kth_status wal_group_write(const struct wal_group *group, struct disk *disk,
                                struct error *err);

#endif
