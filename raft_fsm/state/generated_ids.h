/* generated_ids.h - Ids of the jobs that the cluster creates for schedules and batches.
 *
 * These ids are predictable, so a client could enqueue its own job with such an id first. At
 * feature level 1, the cluster then cannot create its job. Since level 2, an unfinished batch
 * reserves its callback job's id, and the cluster picks another id if a generated one is already
 * taken. */
#ifndef KTH_RAFT_FSM_STATE_GENERATED_IDS_H
#define KTH_RAFT_FSM_STATE_GENERATED_IDS_H

#include "raft_fsm/state/state.h"

/* Returns *@id if it is unused, otherwise an unused id that is hard to predict. */
struct kth_id generated_ids_find_unused(const struct fsm *fsm, const struct kth_id *id);

/* Returns true if an unfinished batch has reserved @id for its callback job. */
bool generated_ids_is_reserved(const struct fsm *fsm, const struct kth_id *id);

#endif
