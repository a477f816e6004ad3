/* claimer_queries.h - The query for the queues that each session claims from; part of command.h.
 *
 * The leader serves QUERY_CLAIMERS from its memory, because claims that find no job never reach the
 * log. The body is a struct query_page. A leader of release 0.3.0 or older returns KTH_ERR_FORMAT.
 *
 * The result is {u16 count, rows, u8 complete, slice16 cursor}. `complete` is 0 if recent claims
 * may be missing, because the leader is new or its table is full. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_CLAIMER_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_TYPES_CLAIMER_QUERIES_H

#include <stdbool.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"

/* One session and one queue that the session has claimed from. */
struct claimer_row {
    struct kth_id session;
    uint64_t idle_ms; /* Time since the last claim on the queue ended; 0 while a claim waits. */
    struct slice queue;
};
#define FIELDS_claimer_row(F) F(id, session), F(u64, idle_ms), F(slice16, queue)

void claimer_row_encode(struct buffer *to, const struct claimer_row *it);
bool claimer_row_next(struct reader *from, struct claimer_row *row_out);

#endif
