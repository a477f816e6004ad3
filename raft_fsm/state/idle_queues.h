/* idle_queues.h - queues that nobody uses, and when they lapse: names that came and went keep no room.
 *
 * A queue is idle if it has no jobs and all its settings are the default ones. While there are more queues
 * than queues_kept, ticks have idle ones lapse, each a day after its last job was removed; from feature level 2
 * on. The heap is kept at each level, so that nothing is to be looked for when the level rises. Owner's thread. */
#ifndef KTH_RAFT_FSM_STATE_IDLE_QUEUES_H
#define KTH_RAFT_FSM_STATE_IDLE_QUEUES_H

#include "raft_fsm/state/state.h"

/* When the queue may lapse; UINT64_MAX: it is in use. */
uint64_t idle_queue_expiry_ms(const struct fsm *fsm, uint32_t slot);

/* The queue has other settings, or comes out of a snapshot. */
void idle_queue_changed(struct fsm *fsm, uint32_t slot);

/* The queue is new, or a job left it for good: if it has none, its day begins now. */
void idle_queue_job_removed(struct fsm *fsm, uint32_t slot);

/* A job came into the queue. */
static inline void idle_queue_job_added(struct fsm *fsm, uint32_t slot)
{
    if (queue_side_at(&fsm->queues, slot)->idle_place != 0) timer_heap_remove(&fsm->idle, slot);
}

/* When the first of all queues is to lapse; UINT64_MAX: none, as things are. */
uint64_t idle_queue_due(const struct fsm *fsm);

#endif
