/* view.h - answers to queries: read the state, never change it. For each line of QUERY_TABLE there is a view_NAME(), which
 * gets the body of the query and appends exactly one result. Where rows are of several queues it leaves out what the asker
 * does not see; all else has been settled by visibility_narrow() (visibility.h). Owner's thread. */
#ifndef KTH_RAFT_FSM_VIEW_VIEW_H
#define KTH_RAFT_FSM_VIEW_VIEW_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/state/state.h"

/* The job at @slot as the outside sees it; it points into the state. */
void view_job_fill(const struct fsm *fsm, uint32_t slot, struct kth_job *view_out);

/* The body of QUERY_QUEUE and QUEUE_SET for the queue at @slot. */
void view_queue_put(const struct fsm *fsm, uint32_t slot, struct buffer *out);

/* The row of the batch at @slot: the body of QUERY_BATCH. */
void view_batch_put(const struct fsm *fsm, uint32_t slot, struct buffer *out);

/* A row of a page of jobs: {u32 size, record without args}. @traces: see TRACED_TABLE. */
void view_job_row_put(const struct fsm *fsm, uint32_t slot, bool traces, struct buffer *out);

/* The same with these args, which are a part of the job's. */
void view_job_found_put(const struct fsm *fsm, uint32_t slot, struct slice args,
                        struct buffer *out);

#define X(type, number, name, body, ...)                                                          \
    void view_##name(const struct fsm *fsm, const __typeof__(((struct command *)0)->body) *query, \
                     const struct fsm_visibility *visible, struct buffer *out);
QUERY_TABLE(X)
#undef X

#endif
