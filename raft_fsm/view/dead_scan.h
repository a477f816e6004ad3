/* dead_scan.h - goes through the discarded jobs of one queue, or of all, in the order in which they
 * were discarded, and stops at those that match.
 *
 * Its cursor names the last job passed that is still there, and the stamp up to which jobs were
 * passed. If that job has gone since, the scan looks from the start for the first stamp above, and
 * remembers how far that look went. A job that stays discarded is never left out and never comes
 * twice. Work is bounded by a budget; reads the state only. Owner's thread. */
#ifndef KTH_RAFT_FSM_VIEW_DEAD_SCAN_H
#define KTH_RAFT_FSM_VIEW_DEAD_SCAN_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/state/state.h"

#define DEAD_CURSOR_BYTES 25u

struct dead_scan {
    const struct fsm *fsm; /* these four are the caller's to set */
    const struct dead_filter *filter;
    const struct fsm_visibility *visible; /* NULL: all may be seen */
    uint32_t budget;              /* jobs looked at; those whose error is searched count for more */
    const struct slot_list *list; /* NULL: the queue does not exist */
    struct slot_links links;
    uint64_t order_max; /* later ones are left alone */
    uint64_t order;     /* up to here jobs were passed */
    uint32_t at;        /* the last one passed that is still in the list; SLOT_NONE: the start */
    bool ended;         /* there is no further job */
};

/* False: @cursor is not one that a scan has given which saw as much. */
bool dead_scan_begin(struct dead_scan *scan, struct slice cursor);

/* The next job that matches; SLOT_NONE: the end, or the budget is used up. Before the next call the
 * job has either left the list or dead_scan_pass() is told. */
uint32_t dead_scan_next(struct dead_scan *scan);
void dead_scan_pass(struct dead_scan *scan, uint32_t slot);

void dead_scan_cursor(const struct dead_scan *scan, uint8_t to[DEAD_CURSOR_BYTES]);

#endif
