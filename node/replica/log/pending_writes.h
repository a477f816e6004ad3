/* pending_writes.h - Tracks log writes in flight and the index that each may report as durable.
 *
 * If entries are replaced while they are being written, the old write must not report them as
 * durable. libraft would apply the report to the new entries and acknowledge data that is not on
 * disk. Each new write therefore lowers the index that older writes may report. Use only on the
 * event-loop thread. */
#ifndef KTH_NODE_REPLICA_LOG_PENDING_WRITES_H
#define KTH_NODE_REPLICA_LOG_PENDING_WRITES_H

#include <stdint.h>

struct pending_write {
    uint64_t op;     /* The WAL's operation number. */
    uint64_t first;  /* Index of the first entry written. */
    uint64_t report; /* Highest index to report. If less than first, nothing is reported. */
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

/* Records that operation @op writes entries @first to @last. @op must exceed all earlier
 * numbers. */
void pending_writes_add(struct pending_writes *writes, uint64_t op, uint64_t first, uint64_t last);

/* Prevents all pending writes from reporting anything. Call when a snapshot replaces the log. */
void pending_writes_cancel(struct pending_writes *writes);

/* Completes all operations up to @op. Returns the highest index that is now durable, or 0 if there
 * is nothing to report. */
uint64_t pending_writes_done(struct pending_writes *writes, uint64_t op);

#endif
