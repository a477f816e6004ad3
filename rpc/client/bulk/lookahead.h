/* lookahead.h - Lets a scan of all queues skip the queues that have no match.
 *
 * A query searches one queue, and waits for a log entry. Concurrent queries share an entry, so a scan
 * that often finds nothing sends probes to its next queues. A probe is the scan's first query for a
 * queue, with a limit of one row. The scan reads a queue as usual unless the probe has shown that the
 * queue has no match, so a probe may also be omitted, fail or arrive late. */
#ifndef KTH_RPC_CLIENT_BULK_LOOKAHEAD_H
#define KTH_RPC_CLIENT_BULK_LOOKAHEAD_H

#include "rpc/client/call.h"

#define LOOKAHEAD_QUEUES_MAX 64u
/* A queue with more jobs in the scanned state gets no probe. All probes together then examine no more
 * jobs than one page of a large queue. */
#define LOOKAHEAD_JOBS_MAX 256u

/* Zero the struct before the scan. The window is the series of queues that were last chosen for probes. */
struct lookahead {
    uint64_t misses; /* Queues in which the scan has found nothing. */
    uint64_t empty;  /* A bit for each queue of the window that has no match. */
    uint32_t width;
    uint32_t next; /* The window's index of the next queue. */
};

/* Records the result of @query, which has asked for the first page of a queue. */
void lookahead_count(struct lookahead *lookahead, const struct call *query);

/* Starts a window at the next queue, and returns how many queues it covers. Returns 0 if the previous
 * window has queues left, or if probes are unlikely to pay off. */
uint32_t lookahead_open(struct lookahead *lookahead);

/* Records the result of @probe for the window's queue at @index. */
void lookahead_record(struct lookahead *lookahead, uint32_t index, const struct call *probe);

/* Advances to the next queue. Returns true if the scan can skip that queue. */
bool lookahead_skips(struct lookahead *lookahead);

/* Drops the window. Call this before another page of queues, state or pass. */
void lookahead_close(struct lookahead *lookahead);

#endif
