/* pending_writes.h - writes of log entries that are on their way to disk, and what each may report.
 *
 * A write whose entries were replaced meanwhile must not report them as durable: the core would take
 * that for the new ones and acknowledge what is not on disk. So each write that is added clips
 * what all older ones may report. Loop thread only. */
#ifndef KTH_NODE_REPLICA_LOG_PENDING_WRITES_H
#define KTH_NODE_REPLICA_LOG_PENDING_WRITES_H

#include <stdint.h>

struct pending_write {
    uint64_t op;     /* the log's number for it */
    uint64_t first;  /* index of its first entry */
    uint64_t report; /* highest index that it may report; below first: nothing */
};

struct pending_writes {
    struct pending_write *ring;
    uint64_t capacity; /* a power of two, or 0 */
    uint64_t first;
    uint64_t next;
    uint64_t report_max; /* no write in flight reports more */
};

void pending_writes_init(struct pending_writes *writes);
void pending_writes_release(struct pending_writes *writes);

/* Entries @first to @last are written by operation @op, which is above all earlier ones. */
void pending_writes_add(struct pending_writes *writes, uint64_t op, uint64_t first, uint64_t last);

/* A snapshot replaces the log: what is in flight reports nothing. */
void pending_writes_cancel(struct pending_writes *writes);

/* All operations up to @op are durable. Returns the highest index to report, 0: nothing. */
uint64_t pending_writes_done(struct pending_writes *writes, uint64_t op);

#endif
