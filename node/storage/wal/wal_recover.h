/* wal_recover.h - Crash recovery for the write-ahead log.
 *
 * Recovery finds the end of the log, distinguishes a torn tail from corruption, and makes the
 * recovered records durable. node/storage/README.md has the rules. This code blocks and runs only
 * while the log is being opened. */
#ifndef KTH_NODE_STORAGE_WAL_WAL_RECOVER_H
#define KTH_NODE_STORAGE_WAL_WAL_RECOVER_H

#include "node/storage/wal/wal.h"
#include "node/storage/wal/wal_index.h"
#include "node/storage/wal/wal_segment.h"

struct wal_recovered {
    /* Allocated array of consecutive segments; empty for a new directory. */
    struct wal_segment *segments;
    size_t segment_count;
    size_t active; /* Segment that holds the end of the log. Later segments are empty. */
    struct wal_index index;
    uint64_t end;    /* Position of the next record. */
    uint64_t mark;   /* Highest position that any record has marked as durable. */
    uint64_t anchor; /* Position after the last entry or reset, or 0 if there is none. */
    bool torn_tail;  /* Recovery discarded what looked like a torn write. */
};

/* Recovers the log and calls @each for every entry. On success, the caller owns the contents of
 * @out. On error, nothing remains allocated. */
enum kth_status wal_recover(const struct wal_options *options,
                            void (*each)(void *context, const struct wal_entry *entry),
                            struct wal_recovered *out, struct error *err);

#endif
