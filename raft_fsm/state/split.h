/* split.h - The last forced recovery, which a merge needs to tell the old cluster's new jobs from
 * the jobs that both clusters have had.
 *
 * A job that this cluster stores after the split may also exist in the old cluster, because a
 * producer sent it to both or an earlier merge brought it here. Its id protects it from running
 * twice only until its tombstone expires, so the state notes when that can first happen. Owner
 * thread only. */
#ifndef KTH_RAFT_FSM_STATE_SPLIT_H
#define KTH_RAFT_FSM_STATE_SPLIT_H

#include "raft_fsm/state/state.h"

/* Call when @job is removed. Its id is then remembered for one dedup window. */
static inline void split_on_removed(struct fsm *fsm, const struct job *job)
{
    struct fsm_split *split = &fsm->core.split;
    if (split->cluster_id == 0 || job->seq <= split->seq || split->forgets_ms != 0) return;
    uint64_t forgets_ms = fsm->core.lease_ms + fsm->options.dedup_window_ms;
    split->forgets_ms = forgets_ms == 0 ? 1 : forgets_ms;
}

/* Call when the JOB_GONE record @job is deleted. Such a record expires by the wall clock, which can
 * run ahead of the lease clock. */
static inline void split_on_forgotten(struct fsm *fsm, const struct job *job)
{
    struct fsm_split *split = &fsm->core.split;
    if (split->cluster_id != 0 && job->seq > split->seq) split->forgets_ms = 1;
}

/* Returns true if the id of a job that was stored after the split may have been forgotten. */
static inline bool split_may_have_forgotten(const struct fsm *fsm)
{
    uint64_t forgets_ms = fsm->core.split.forgets_ms;
    return forgets_ms == 1 || (forgets_ms != 0 && fsm->core.lease_ms >= forgets_ms);
}

#endif
