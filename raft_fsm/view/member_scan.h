/* member_scan.h - goes through the members of a batch that are still kept, queue by queue and state by state. Its cursor is
 * {u32 queue, u8 state, cursor of job_scan.h}. Reads the state only. Owner's thread. */
#ifndef KTH_RAFT_FSM_VIEW_MEMBER_SCAN_H
#define KTH_RAFT_FSM_VIEW_MEMBER_SCAN_H

#include "raft_fsm/view/job_scan.h"

#define MEMBER_CURSOR_BYTES (5u + JOB_CURSOR_BYTES)

struct member_scan {
    struct job_scan jobs; /* its `full`, steps and passing are those of this scan */
    struct query_search query;
    const struct fsm_visibility *visible; /* members of other queues are left out; NULL: none is */
    uint8_t state_max;                    /* that members may be in */
};

/* Looks at @steps jobs at most. False: @cursor is not one that such a scan gave. */
bool member_scan_begin(struct member_scan *scan, const struct fsm *fsm, const struct batch *batch,
                       uint32_t steps, struct slice cursor);

/* As job_scan_next(). */
uint32_t member_scan_next(struct member_scan *scan);

/* Returns the size of the cursor; 0: there is no further member. */
size_t member_scan_end(struct member_scan *scan, uint8_t cursor[MEMBER_CURSOR_BYTES]);

#endif
