/* move_check.h - Decides whether a move by filter keeps the order of the ordered groups.
 *
 * Each queue orders a group separately, and a move takes several writes. As soon as the first job of a
 * group has left, a worker could claim the second job in the old queue. The old queue must therefore be
 * paused. Its running ordered jobs must have finished, which feature level 10 does not check. */
#ifndef KTH_CLIENT_CLI_SEARCH_MOVE_CHECK_H
#define KTH_CLIENT_CLI_SEARCH_MOVE_CHECK_H

#include "client/cli/search/scan.h"
#include "raft_fsm/base/limits.h"
#include "rpc/client/call.h"

/* Zero the struct before a scan. */
struct move_check {
    enum kth_status status; /* The first failure, which `reason` explains. */
    char reason[CALL_ERROR_SIZE];
    char queue[KTH_QUEUE_NAME_MAX + 1]; /* The queue that was checked last. */
};

/* Sets the status of @check if @job, a match of @scan, cannot move safely. */
void move_check_job(struct move_check *check, const struct scan *scan, const struct kth_job *job);

#endif
