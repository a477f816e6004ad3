/* generated_ids.h - ids of the jobs that the cluster makes by itself. They follow from what is known to many, so that anybody
 * can work them out, and use them first: from feature level 2 on that keeps no such job from being made. */
#ifndef KTH_RAFT_FSM_STATE_GENERATED_IDS_H
#define KTH_RAFT_FSM_STATE_GENERATED_IDS_H

#include "raft_fsm/state/state.h"

/* *@id if no job has it, else one that nobody could foresee. */
struct kth_id generated_ids_free(const struct fsm *fsm, const struct kth_id *id);

/* True if a batch that runs keeps @id for its completion job. */
bool generated_ids_is_kept(const struct fsm *fsm, const struct kth_id *id);

#endif
