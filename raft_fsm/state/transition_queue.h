/* transition_queue.h - the only place that changes a queue. Rules as in transition.h. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_QUEUE_H
#define KTH_RAFT_FSM_STATE_TRANSITION_QUEUE_H

#include "raft_fsm/command/types/queue_commands.h"
#include "raft_fsm/state/state.h"

/* A new queue; returns its slot. Requires: there is none of that name. */
uint32_t transition_queue_add(struct fsm *fsm, struct slice name);

/* A queue of a snapshot at its slot; of @queue the name is not looked at. */
void transition_queue_restore(struct fsm *fsm, uint32_t slot, struct slice name,
                              const struct queue *queue);

/* Gives the queue other settings. A new rate limit begins with a full bucket. */
void transition_queue_set(struct fsm *fsm, uint32_t slot,
                          const struct kth_queue_settings *settings);

/* Notes who paused the queue, and why; NULL: forgets it. Requires: it is paused, or NULL. */
void transition_queue_note(struct fsm *fsm, uint32_t slot, const struct pause_result *pause);

/* How far weighted claims have served the queue. */
void transition_queue_served(struct fsm *fsm, uint32_t slot, uint64_t served);

/* Deletes the queue, which has no jobs, or what is left of a lapsed one. */
void transition_queue_remove(struct fsm *fsm, uint32_t slot);

/* Removes the queue, which is idle. Events with its number keep its name as long as they are there. */
void transition_queue_expire(struct fsm *fsm, uint32_t slot);

#endif
