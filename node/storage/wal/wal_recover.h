/* wal_recover.h - reads a log back after any stop: finds its end, tells a torn tail from damage,
 * makes what was found durable. README.md says how it decides. Blocks; only while opening. */
#ifndef KTH_NODE_STORAGE_WAL_WAL_RECOVER_H
#define KTH_NODE_STORAGE_WAL_WAL_RECOVER_H

#include <stdbool.h>

#include "node/storage/wal/wal.h"
#include "node/storage/wal/wal_index.h"
#include "node/storage/wal/wal_segment.h"

struct wal_recovered {
    struct wal_segment *segments; /* malloc()ed, in order, without a gap; none in a new folder */
    size_t segment_count;
    size_t active; /* the segment that holds the end; those after it are empty */
    struct wal_index index;
    uint64_t end;    /* the place of the next record */
    uint64_t mark;   /* the highest mark found */
    uint64_t anchor; /* the place behind the last entry or reset; 0: there is none */
    bool cut;        /* what looked like an unfinished write was cut off */
};

/* On an error nothing stays allocated. The caller owns what is in @out otherwise. */
enum kth_status wal_recover(const struct wal_options *options,
                            void (*each)(void *context, const struct wal_entry *entry),
                            struct wal_recovered *out, struct error *err);

#endif
