/* queue_cursor.h - A position in the list of queues by name, which reveals no hidden queue.
 *
 * The cursor is usually the name of the last scanned queue. If the client may not see that queue, the
 * cursor consists of a zero byte, the hidden queue's u32 slot, a u16 hash of its name, and the name of
 * the last visible queue. If the hidden queue has been deleted, the next page resumes after the visible
 * queue. Owner thread only. */
#ifndef KTH_RAFT_FSM_VIEW_SCAN_QUEUE_CURSOR_H
#define KTH_RAFT_FSM_VIEW_SCAN_QUEUE_CURSOR_H

#include "raft_fsm/state/state.h"

/* Returns the name after which the page resumes. The client may not be allowed to see it. */
struct slice queue_cursor_name(const struct fsm *fsm, struct slice cursor);

/* Returns the name of the last visible queue. */
struct slice queue_cursor_seen(struct slice cursor);

/* Appends a cursor as a slice16. The queue in slot @passed was scanned last, and @seen is the last visible
 * name. */
void queue_cursor_put(const struct fsm *fsm, uint32_t passed, struct slice seen,
                      struct buffer *out);

#endif
