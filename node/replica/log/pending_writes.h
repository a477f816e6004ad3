/* pending_writes.h - Tracks the log writes in flight, and the highest index that each write may
 * report as durable when it completes.
 *
 * A new leader can replace entries while they are still being written. The old write must then not
 * report those indexes as durable, because libraft would acknowledge the new entries, which are not
 * on disk yet. A write that replaces entries therefore lowers the index that older writes may
 * report. Use only on the event-loop thread. */
#ifndef KTH_NODE_REPLICA_LOG_PENDING_WRITES_H
#define KTH_NODE_REPLICA_LOG_PENDING_WRITES_H

#include <stdint.h>

struct pending_write {
    uint64_t op;    /* The WAL's operation number. */
    uint64_t first; /* Index of the first entry written. */
    /* Highest index to report as durable. If it is below the first index written, the write reports
     * nothing. */
    uint64_t report;
};

struct pending_writes {
    struct pending_write *ring;
    uint64_t capacity; /* A power of two, or 0. */
    uint64_t first;
    uint64_t next;
    uint64_t report_max; /* Upper bound on the index that any pending write reports. */
};

void pending_writes_init(struct pending_writes *writes);
void pending_writes_release(struct pending_writes *writes);

/* Records that WAL operation @op writes entries @first to @last. @op must be higher than all
 * earlier operation numbers. */
void pending_writes_add(struct pending_writes *writes, uint64_t op, uint64_t first, uint64_t last);

/* Prevents all pending writes from reporting entries as durable. Call when a snapshot replaces the
 * log. */
void pending_writes_cancel(struct pending_writes *writes);

/* Completes all operations up to @op. Returns the highest index that is now durable, or 0 if there
 * is nothing to report. */
uint64_t pending_writes_done(struct pending_writes *writes, uint64_t op);

#endif
