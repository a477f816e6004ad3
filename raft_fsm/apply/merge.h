/* merge.h - Decides what an import does with a job that this cluster knows, or that comes from the
 * cluster that this one replaced in a forced recovery. Changes nothing. */
#ifndef KTH_RAFT_FSM_APPLY_MERGE_H
#define KTH_RAFT_FSM_APPLY_MERGE_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/state/state.h"

/* The point at which the source of a job parted from this cluster. */
struct merge {
    bool is_merge; /* If false, the source is unrelated, and the other fields are unused. */
    uint64_t wall_ms;
    uint64_t seq;
    bool holds; /* A new, unfinished job may have run here already. */
};

/* Returns the merge that applies to the jobs of @import that come from the cluster @source. */
struct merge merge_of(const struct fsm *fsm, const struct command_import *import, uint64_t source);

/* Returns true, and sets *@outcome_out, if @export must not be stored because this cluster has the
 * job or has had it. */
bool merge_skips(const struct fsm *fsm, const struct merge *merge, const struct job_export *export,
                 enum import_outcome *outcome_out);

#endif
