/* transition_batch.h - the only place that changes a batch: it keeps heap, digest, the size of the
 * state and the room for completion jobs in step, and judges a batch when its last member has ended.
 *
 * Nothing here refuses. Owner's thread. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_BATCH_H
#define KTH_RAFT_FSM_STATE_TRANSITION_BATCH_H

#include "raft_fsm/state/state.h"

/* A new batch, which joins @outer (slot; SLOT_NONE: none). Requires: its id is not there. */
uint32_t transition_batch_open(struct fsm *fsm, const struct command_batch_open *open,
                               uint32_t outer);

/* A whole record, for a restore; takes over its blob. Once all are there, transition_batch_index() by
 * rising numbers. */
uint32_t transition_batch_restore(struct fsm *fsm, const struct batch *batch);
void transition_batch_index(struct fsm *fsm, uint32_t slot);

/* Requires: it is open. It may end by this. */
void transition_batch_close(struct fsm *fsm, uint32_t slot);

/* Requires: it has not ended. It may end by this, as one that failed and makes no job. */
void transition_batch_cancel(struct fsm *fsm, uint32_t slot);

/* Requires: it has ended. */
void transition_batch_remove(struct fsm *fsm, uint32_t slot);

/* The batch that counts @job, which names one; SLOT_NONE: it is gone, or has ended. The second: also after its end. */
uint32_t transition_batch_of(const struct fsm *fsm, const struct job *job);
uint32_t transition_batch_with(const struct fsm *fsm, const struct job *job);

/* Puts a restored job that names a batch into its list, by rising seq. */
void transition_batch_list(struct fsm *fsm, uint32_t job);

/* Takes one that is removed out of it. Returns the batch that can fail by this, for transition_batch_settle() once the job
 * is gone; SLOT_NONE: none can. */
uint32_t transition_batch_unlist(struct fsm *fsm, uint32_t job);
void transition_batch_settle(struct fsm *fsm, uint32_t slot);

/* A job that names a batch is new; has ended, in the state that it is in; is about to leave that state
 * by a retry. The end may end batches, and so make jobs. */
void transition_batch_join(struct fsm *fsm, uint32_t job);
void transition_batch_ended(struct fsm *fsm, uint32_t job);
void transition_batch_back(struct fsm *fsm, uint32_t job);

#endif
