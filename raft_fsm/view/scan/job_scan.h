/* job_scan.h - Iterates over the jobs of one queue and state that match a filter, forward or in
 * reverse.
 *
 * The cursor identifies the last scanned job by its list, order stamp and id. If that job (the
 * anchor) is still in the list, the next scan resumes after it. Otherwise the scan finds its place
 * by the order stamp: a query uses list_seek.h, and a command skips jobs from the head of the list.
 * If the budget runs out while skipping, the cursor records how far the scan got. A job that stays
 * in its list is therefore returned exactly once, even if other jobs change between pages.
 *
 * The budget limits both the jobs visited and the bytes searched. A scan only reads the state.
 * Owner thread only. */
#ifndef KTH_RAFT_FSM_VIEW_SCAN_JOB_SCAN_H
#define KTH_RAFT_FSM_VIEW_SCAN_JOB_SCAN_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/state/state.h"

#define JOB_CURSOR_BYTES 29u

/* The parts of a listing, in their order. Cursors contain these numbers. */
enum job_scan_part {
    JOB_SCAN_BY_PRIORITY = 0, /* The claimable jobs without a group. */
    JOB_SCAN_GROUPED = 2,     /* The claimable jobs with a group. */
    JOB_SCAN_WAITING = 1,     /* The jobs that are not claimable. */
};

struct job_scan_position {
    uint8_t part;      /* enum job_scan_part */
    uint16_t priority; /* The bucket's priority. Only for JOB_SCAN_BY_PRIORITY. */
    uint64_t order;    /* The order stamp of the last scanned job. */
    struct kth_id anchor;
};

struct job_scan {
    const struct fsm *fsm;
    const struct query_search *query;
    const struct fsm_visibility *visible;
    const struct query_select *select; /* If not NULL, its further conditions apply too. */
    const struct batch *batch;         /* If not NULL, only members of this batch match. */
    bool is_query;                     /* The scan is not part of a replicated command. */
    uint32_t queue;
    struct job_scan_position place;
    uint32_t at; /* The next job to visit. Valid while `open` is set. */
    bool open;   /* The scan is inside a list. */
    /* Set by the caller when the page is full. The scan then only checks whether more jobs
     * exist. */
    bool full;
    bool shows_args;            /* Set by the caller if it will call job_scan_args(). */
    bool hides_contents;        /* Set by the caller. A text is then compared only with the id. */
    bool is_cut;                /* The page ends before a job whose args are not in memory. */
    struct job_payload payload; /* That of the current job, if the scan needs its args. */
    bool ended;                 /* The scan has reached the end. */
    uint32_t outliers;          /* The consecutive jobs of this list beyond the time range. */
    uint32_t steps_left;        /* How many more jobs the scan may visit. */
    uint32_t bytes_left;        /* How many more bytes the scan may search. */
    uint8_t *unpacked;          /* Scratch buffer of KTH_ARGS_MAX bytes, allocated on demand. */
    uint8_t *squeezed;          /* Another such buffer, for text without its layout. */
};

/* Prepares a scan with a full budget, whose queue and position the caller sets. */
void job_scan_init(struct job_scan *scan, const struct fsm *fsm, const struct query_search *query,
                   const struct fsm_visibility *visible);

/* Starts a scan. @query must outlive the scan. Returns KTH_ERR_INVALID for an invalid cursor, or
 * KTH_ERR_NOT_FOUND if the queue does not exist. */
enum kth_status job_scan_begin(struct job_scan *scan, const struct fsm *fsm,
                               const struct query_search *query,
                               const struct fsm_visibility *visible);

/* Returns the next matching job, or SLOT_NONE at the end or when the budget is exhausted. The scan
 * does not move past the job until the caller calls job_scan_advance(). Without that call, the next
 * page starts with the same job. */
uint32_t job_scan_next(struct job_scan *scan);
void job_scan_advance(struct job_scan *scan);

/* Like job_scan_advance(), but the cursor does not use this job as the point to resume from. Use
 * this function for a job that will leave its list after the scan. */
void job_scan_advance_unanchored(struct job_scan *scan);

/* Returns up to @size bytes of the current job's decompressed args, valid until the next call. */
struct slice job_scan_args(struct job_scan *scan, size_t size);

/* Returns true if @job meets the conditions besides the queue and the state, and makes it the current job.
 * May set `is_cut` instead. */
bool job_scan_matches(struct job_scan *scan, const struct job *job);

/* Works alike, but keeps the current job, and assumes that a text matches unless the job @is_readable and
 * its args are in memory. */
bool job_scan_may_match(struct job_scan *scan, const struct job *job, bool is_readable);

bool job_scan_has_budget(const struct job_scan *scan);
void job_scan_charge_steps(struct job_scan *scan, uint32_t steps);

/* Charges the cost of normalizing @reason to the scan's budget. */
void job_scan_charge_error(struct job_scan *scan, struct slice reason);

/* These functions set the scan's position from a cursor and encode the position as a cursor. Scans
 * over several queues or states use them (see select_scan.h). An empty @cursor means the start.
 * job_scan_seek() returns false if @cursor is invalid for @state. */
bool job_scan_seek(struct job_scan *scan, uint8_t state, struct slice cursor);
void job_scan_cursor(const struct job_scan *scan, uint8_t to[JOB_CURSOR_BYTES]);

/* Ends the scan and appends its cursor to @out. The cursor is empty if no jobs are left. */
void job_scan_end(struct job_scan *scan, struct buffer *out);

/* Ends the scan without writing a cursor. */
void job_scan_release(struct job_scan *scan);

/* Writes the error result for a query of @type whose scan could not start. */
void job_scan_reject(uint16_t type, enum kth_status status, struct buffer *out);

#endif
