/* select_scan.h - Iterates over the jobs of a QUERY_SELECT, in the order of select_queries.h.
 *
 * A cursor starts with a byte that no older cursor starts with. For a batch, the u64 seq of the last
 * scanned member and the u32 slot of the next member follow. Otherwise, a u8 state and a cursor from
 * queue_cursor.h follow. The state is 0 after that queue. Within the queue, a cursor from job_scan.h
 * comes last. A scan only reads the state. Owner thread only. */
#ifndef KTH_RAFT_FSM_VIEW_SCAN_SELECT_SCAN_H
#define KTH_RAFT_FSM_VIEW_SCAN_SELECT_SCAN_H

#include "raft_fsm/view/scan/job_scan.h"

struct select_scan {
    /* The scan of the current queue and state, which has the budget of the whole page. */
    struct job_scan jobs;
    struct query_search search; /* Its state is 0 between two queues. */
    struct name_place next_queue;
    struct slice seen;   /* The name of the last visible queue. */
    uint64_t member_seq; /* That of the last scanned member of the batch. */
    bool ended;
    struct select_result result; /* The scan sets everything except for the rows. */
};

/* Starts a scan. @query must outlive the scan. On failure, appends an error result to @out and returns
 * false. */
bool select_scan_begin(struct select_scan *scan, const struct fsm *fsm,
                       const struct query_select *query, const struct fsm_visibility *visible,
                       struct buffer *out);

/* These functions work like job_scan_next() and job_scan_advance(). Advancing counts the job. */
uint32_t select_scan_next(struct select_scan *scan);
void select_scan_advance(struct select_scan *scan);

/* Returns false if the selection certainly excludes @job, which need not be the current job. */
bool select_scan_may_match(struct select_scan *scan, const struct job *job);

/* Ends the scan, and appends the result with the @rows to @out. */
void select_scan_end(struct select_scan *scan, const struct buffer *rows, struct buffer *out);

#endif
