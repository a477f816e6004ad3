/* idle_queues.h - Expires idle queues, so that short-lived queue names do not accumulate.
 *
 * A queue is idle if it has no jobs and only default settings. While there are more than
 * queues_kept queues, ticks expire each idle queue one day after its last job was removed. Queues
 * expire only from feature level 2. The heap of idle queues is maintained at every level, so that
 * raising the level does not require a scan of all queues. Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_IDLE_QUEUES_H
#define KTH_RAFT_FSM_STATE_IDLE_QUEUES_H

#include "raft_fsm/state/state.h"

/* Returns the wall time at which the queue may expire, or UINT64_MAX if the queue is in use. */
uint64_t idle_queue_expiry_ms(const struct fsm *fsm, uint32_t slot);

/* Updates the queue's idle timer. Call after changing its settings or restoring it. */
void idle_queue_changed(struct fsm *fsm, uint32_t slot);

/* Starts the idle period if the queue is empty. Call after creating the queue, and after a job was
 * removed from it or moved to another queue. */
void idle_queue_job_removed(struct fsm *fsm, uint32_t slot);

/* Cancels the idle timer. Call when a job enters the queue. */
static inline void idle_queue_job_added(struct fsm *fsm, uint32_t slot)
{
    if (queue_side_at(&fsm->queues, slot)->idle_place != 0) timer_heap_remove(&fsm->idle, slot);
}

/* Returns when the next idle queue expires, or UINT64_MAX if no queue is currently set to
 * expire. */
uint64_t idle_queue_due(const struct fsm *fsm);

#endif
