/* dead_scan.h - Iterates over the dead-letter jobs that match a filter, in one queue or in all
 * queues, in the order in which they were discarded.
 *
 * The cursor holds the highest order stamp scanned so far. It also identifies an anchor, which is
 * the last scanned job that stayed in the list. The next scan resumes after the anchor. If the
 * anchor has since left the list, the scan starts at the head and skips jobs up to the cursor's
 * order stamp. A job that stays discarded is returned exactly once.
 *
 * A budget limits the work of each scan. A scan only reads the state. Owner thread only. */
#ifndef KTH_RAFT_FSM_VIEW_SCAN_DEAD_SCAN_H
#define KTH_RAFT_FSM_VIEW_SCAN_DEAD_SCAN_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/state/state.h"

#define DEAD_CURSOR_BYTES 25u

struct dead_scan {
    const struct fsm *fsm; /* The caller sets the first four fields. */
    const struct dead_filter *filter;
    const struct fsm_visibility *visible; /* NULL if everything is visible. */
    /* How many more jobs the scan may visit. Searching a job's error text uses extra budget. */
    uint32_t budget;
    const struct slot_list *list; /* NULL if the queue does not exist. */
    struct slot_links links;
    uint32_t queue;     /* The slot of the filter's queue, if the filter names one. */
    uint64_t order_max; /* The scan stops at jobs with a later order stamp. */
    uint64_t order;     /* The highest order stamp scanned. */
    /* The slot of the job after which the scan continues, or SLOT_NONE to start at the head. */
    uint32_t at;
    bool ended; /* The scan has reached the end. */
};

/* Starts a scan at @cursor, and returns false if the cursor is invalid. A cursor issued to a client
 * that may see all queues is invalid for a restricted client, and vice versa. */
bool dead_scan_begin(struct dead_scan *scan, struct slice cursor);

/* Finds the scan's place quickly if the anchor has left the list. Only for queries; see
 * list_seek.h. */
void dead_scan_seek(struct dead_scan *scan);

/* Returns the next matching job, or SLOT_NONE at the end or when the budget is exhausted. Before
 * the next call, either remove the job from the list or call dead_scan_advance(). */
uint32_t dead_scan_next(struct dead_scan *scan);
void dead_scan_advance(struct dead_scan *scan, uint32_t slot);

void dead_scan_cursor(const struct dead_scan *scan, uint8_t to[DEAD_CURSOR_BYTES]);

#endif
