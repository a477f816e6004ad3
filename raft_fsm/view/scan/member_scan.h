/* member_scan.h - Iterates over the unfinished members of a batch, by queue and then by state, to
 * replay a cancel from below feature level 10.
 *
 * The cursor is a u32 queue number and a u8 job state, followed by a cursor from job_scan.h. A scan
 * only reads the state. Owner thread only. */
#ifndef KTH_RAFT_FSM_VIEW_SCAN_MEMBER_SCAN_H
#define KTH_RAFT_FSM_VIEW_SCAN_MEMBER_SCAN_H

#include "raft_fsm/view/scan/job_scan.h"

#define MEMBER_CURSOR_BYTES (5u + JOB_CURSOR_BYTES)

struct member_scan {
    /* The scan of the current queue and state. Callers use it to set `full`, to read the remaining
     * budget and to call job_scan_advance(). */
    struct job_scan jobs;
    struct query_search query;
};

/* Starts a scan that visits at most @steps jobs. Returns false if @cursor is invalid. */
bool member_scan_begin(struct member_scan *scan, const struct fsm *fsm, const struct batch *batch,
                       uint32_t steps, struct slice cursor);

/* Returns the next member, like job_scan_next(). */
uint32_t member_scan_next(struct member_scan *scan);

/* Writes the cursor and returns its size, or returns 0 if no members are left. */
size_t member_scan_end(struct member_scan *scan, uint8_t cursor[MEMBER_CURSOR_BYTES]);

/* Returns true if @cursor, from a scan of a batch's members, points at finished members. */
bool member_cursor_is_at_finished(struct slice cursor);

#endif
