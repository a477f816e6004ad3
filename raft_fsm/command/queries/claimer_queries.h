/* claimer_queries.h - The query that lists the queues from which each session claims jobs. Included
 * by command.h.
 *
 * The leader serves QUERY_CLAIMERS from its memory, because claims that find no job never reach the
 * log. The body is a struct query_page.
 *
 * The result is a u16 count, the rows, the u8 flag `complete` and a slice16 cursor. `complete` is 0
 * if recent claims may be missing, because the leader was just elected or has no space to track
 * more claims. */
#ifndef KTH_RAFT_FSM_COMMAND_QUERIES_CLAIMER_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_QUERIES_CLAIMER_QUERIES_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"

/* One session and one queue that the session has claimed from. */
struct claimer_row {
    struct kth_id session;
    /* Time since the session's last claim on this queue returned, or 0 if a claim is waiting for
     * jobs now. */
    uint64_t idle_ms;
    struct slice queue;
};
#define FIELDS_claimer_row(F) F(id, session), F(u64, idle_ms), F(slice16, queue)

void claimer_row_encode(struct buffer *to, const struct claimer_row *it);
bool claimer_row_next(struct reader *from, struct claimer_row *row_out);

#endif
