/* list_seek.h - Finds the place of a paged scan in a job list, after the job that the cursor names
 * has left that list. A bulk action causes this on every page.
 *
 * A list is sorted by order stamp, but has no index. The search walks the list, and at each step
 * also samples one slot of the job table, to jump ahead if that job is closer to the place. This
 * takes about the square root of the table's size in steps, and never more steps than the walk alone.
 *
 * Slots differ between nodes, so a replicated command must not use this search. Such a command
 * knows which jobs it removes, and names another job in its cursor. Owner thread only. */
#ifndef KTH_RAFT_FSM_VIEW_SCAN_LIST_SEEK_H
#define KTH_RAFT_FSM_VIEW_SCAN_LIST_SEEK_H

#include "raft_fsm/state/state.h"

struct list_seek {
    struct slot_links links;
    bool is_reverse;
    /* Returns true if @job is in the list and has been scanned. A free slot has the state 0. */
    bool (*is_passed)(const void *context, const struct job *job);
    const void *context;
    uint32_t steps; /* The search adds its steps. */
};

/* Returns the last scanned job in @list, or SLOT_NONE if there is none. Returns an earlier scanned
 * job if the search reaches its limit of steps. */
uint32_t list_seek(const struct fsm *fsm, const struct slot_list *list, struct list_seek *seek);

/* Returns the batch's first member after the sequence number @seq. That is usually the job in the
 * untrusted slot @hint, unless the job has been removed. */
uint32_t list_seek_member(const struct fsm *fsm, uint32_t batch, uint64_t seq, uint32_t hint);

#endif
