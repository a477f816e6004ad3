/* reruns.h - Links a job to its reruns, so that downstream jobs read the newest result.
 *
 * The first original has JOB_OPTION_RERUNS, with the ids of its newest copy, of up to two copies that
 * were unfinished when that one was made, and of the last copies that had completed: four ids at most.
 * The newest of them that has not failed counts. A copy names the first original in
 * JOB_OPTION_RERUN_OF, or in JOB_OPTION_ORIGINAL if it is the copy of a copy. Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_RERUNS_H
#define KTH_RAFT_FSM_STATE_RERUNS_H

#include "raft_fsm/state/state.h"

/* Makes the new job in slot @copy the newest rerun of the job in slot @of, or of its original. */
void reruns_add(struct fsm *fsm, uint32_t copy, uint32_t of);

/* Removes the links of the job in @slot. Call this before a finished job is retried or removed. */
void reruns_forget_copies(struct fsm *fsm, uint32_t slot);

/* Unlinks a failed copy from its original. Call this before the job in @slot is removed. */
void reruns_forget_if_failed(struct fsm *fsm, uint32_t slot);

/* Unlinks even a completed copy. Call this before a command deletes the job in @slot. */
void reruns_forget_deleted(struct fsm *fsm, uint32_t slot);

/* Returns the slot of the job whose outcome counts for the job in @slot. Returns SLOT_NONE if that is
 * a copy which is unfinished or was removed. */
uint32_t reruns_newest(const struct fsm *fsm, uint32_t slot);

/* Returns the slot of the original that links to @copy, or SLOT_NONE. */
uint32_t reruns_original(const struct fsm *fsm, const struct job *copy);

#endif
