/* wal_internal.h - the log from inside, for the files that make it up: wal.c is the way of an entry to
 * the disk, wal_upkeep.c what happens beside it, wal_query.c what can be asked. Loop thread only. */
#ifndef KTH_NODE_STORAGE_WAL_WAL_INTERNAL_H
#define KTH_NODE_STORAGE_WAL_WAL_INTERNAL_H

#include "node/storage/wal/wal.h"
#include "node/storage/wal/wal_group.h"
#include "node/storage/wal/wal_index.h"

#define WAL_READERS_MAX 4u /* segments that are open for reading */

/* Work on whole segments, done on a pool thread while the log goes on. One job at a time. */
struct wal_chores {
    struct disk_work work;
    bool busy;

    /* The job. Old segments are removed from remove_from up to remove_end; then, if make.seq is not
     * 0, that segment is made, from recycle_seq if that is not 0. remove_from follows the first one that is
     * there: what could not be removed is left to the next job. */
    uint64_t remove_from;
    uint64_t remove_end;
    uint64_t recycle_seq;
    struct wal_header make;

    /* What came of it. */
    enum kth_status status;
    struct error err;
    struct disk_file *made; /* open for writing; NULL: nothing was made */
};

struct wal {
    struct wal_options options;
    struct disk *disk;
    struct wal_segment *segments; /* in order; those after the active one are spare */
    size_t segment_count;
    size_t segment_capacity;
    size_t active;
    struct wal_index index;
    uint64_t readers[WAL_READERS_MAX]; /* their numbers; 0: none */
    uint32_t reader_next;              /* whose place the next one takes */

    uint64_t end;     /* where the next record goes */
    uint64_t durable; /* the place before which all is durable */
    uint64_t marked;  /* the highest mark in a record */
    uint64_t anchor;  /* the place behind the last durable entry or reset */
    uint64_t content; /* the place behind the last entry or reset */

    uint64_t op_last;
    uint64_t op_told; /* durable, and the caller knows */
    uint64_t op_hold; /* no segment goes before this one is durable: it truncated the log */

    struct wal_group groups[2];
    struct wal_group *fill;   /* records gather here */
    struct wal_group *flight; /* and are written from here */
    struct disk_append write;
    bool writing;
    bool stalled; /* the last write found no room: it is repeated */

    struct wal_chores chores;
    uint64_t keep_index; /* entries below it are not needed */

    uint64_t now_ms;
    uint64_t idle_place; /* durable place at which the log has been since idle_ms */
    uint64_t idle_ms;
    bool space_short;
    uint64_t space_retry_ms;

    bool failed;
    bool fatal_told;
    struct error failure;
    bool closing;
    bool cut; /* see wal_was_cut() */
};

/* Segments that are ready behind the active one. */
static inline size_t wal_spare_count(const struct wal *wal)
{
    return wal->segment_count - wal->active - 1;
}

/* True if @bytes more fit the active segment so that @reserve bytes stay free behind them. */
static inline bool wal_fits(const struct wal *wal, uint64_t bytes, uint32_t reserve)
{
    uint64_t size = wal->segments[wal->active].header.segment_bytes;
    return wal_place_offset(wal->end) + bytes + reserve <= size;
}

/* A line for the operator. */
void wal_log_event(struct wal *wal, const char *text);

/* Writes again what found no room. */
void wal_stall_end(struct wal *wal);

/* Remembers the first failure; from then on nothing is written. */
void wal_fail(struct wal *wal, const struct error *err);

/* Tells the caller of a failure, once. He may close the log in it: it is the last thing to do. */
void wal_fatal_tell(struct wal *wal);

/* Frees the log, which is closing, if no other thread works for it any more. */
void wal_close_finish(struct wal *wal);

/* Adds a record at the end of the active segment. Requires: it fits. */
void wal_put(struct wal *wal, struct wal_record *record, struct slice payload);

/* Gives what has gathered to the writer lane, unless that is at work. */
void wal_flush(struct wal *wal);

/* The header of a segment that is to be made. */
struct wal_header wal_header_next(const struct wal_options *options, uint64_t seq, bool recycled);

/* Adds a segment behind the others and takes over @writer. False: no memory. */
bool wal_segment_push(struct wal *wal, const struct wal_header *header, struct disk_file *writer);

/* Sees whether segments can go or one must be made, and starts that. */
void wal_chores_consider(struct wal *wal);

#endif
