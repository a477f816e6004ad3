/* job_scan.h - goes through the jobs of one queue and state, in the order of their lists or from their ends, and stops at those that match.
 *
 * Its cursor names the last job passed: its list (priority, or the jobs that wait), its order stamp, its id. The next scan
 * goes on behind that job if it is still there. If not, it looks from the start of the list for the first stamp above, and
 * if that takes too long, it ends early and its cursor remembers how far the look went. Jobs are therefore never repeated,
 * and one that stays where it is is never left out, whatever changes in between. Work is bounded, in jobs and in bytes that
 * are searched; reads the state only. Owner's thread. */
#ifndef KTH_RAFT_FSM_VIEW_JOB_SCAN_H
#define KTH_RAFT_FSM_VIEW_JOB_SCAN_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/state/state.h"

#define JOB_CURSOR_BYTES 29u

struct job_place {
    bool waiting;      /* the list of those that wait; else the claimable ones of a priority */
    uint16_t priority; /* unless waiting */
    uint64_t order;    /* what comes has a stamp above it */
    struct kth_id anchor;
};

struct job_scan {
    const struct fsm *fsm;
    const struct query_search *query;
    const struct batch *batch; /* only its members; NULL: any */
    uint32_t queue;
    struct job_place place;
    uint32_t at; /* the next one to look at, if the list is open */
    bool open;   /* a list is being gone through */
    bool full;   /* set by the caller: what comes next is only wanted to know that there is more */
    bool ended;  /* there is no further job */
    uint32_t steps_left; /* links to follow */
    uint32_t bytes_left; /* to search */
    uint8_t *unpacked;   /* KTH_ARGS_MAX bytes, for args as people read them; NULL: none yet */
};

/* KTH_ERR_INVALID, KTH_ERR_NOT_FOUND: the cursor is none of such a scan; there is no such queue. @query outlives it. */
enum kth_status job_scan_begin(struct job_scan *scan, const struct fsm *fsm,
                               const struct query_search *query);

/* The next job that matches; SLOT_NONE: the end, or so much was looked at. Before the next call job_scan_pass() is told of
 * the job; without that the cursor stays in front of it. */
uint32_t job_scan_next(struct job_scan *scan);
void job_scan_pass(struct job_scan *scan);

/* The same for a job that will be moved once the scan has ended: the next one cannot go on behind it. */
void job_scan_leave(struct job_scan *scan);

/* The first @size bytes of the job's args, as people read them. Valid until the next call. */
struct slice job_scan_args(struct job_scan *scan, const struct job *job, size_t size);

/* For scans of more than one list (member_scan.h). False: @cursor is none of jobs in that state; empty: the beginning. */
bool job_scan_place(struct job_scan *scan, uint8_t state, struct slice cursor);
void job_scan_cursor(const struct job_scan *scan, uint8_t to[JOB_CURSOR_BYTES]);

/* Ends it. Appends its cursor to @out, empty if there is no further job. */
void job_scan_end(struct job_scan *scan, struct buffer *out);

/* The refusal of a query of @type that did not begin. */
void job_scan_refuse(uint16_t type, enum kth_status status, struct buffer *out);

#endif
