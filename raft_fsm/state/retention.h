/* retention.h - for how long finished jobs are kept.
 *
 * Each queue says how long and how many, for each of the three states. Whatever it says, history does not
 * stand in the way of work: while jobs take more than half of the room there is, the oldest completed ones
 * go earlier. They stay for a minute, so that whoever waits for a result gets it; and for a second once three
 * quarters are taken. Owner's thread. */
#ifndef KTH_RAFT_FSM_STATE_RETENTION_H
#define KTH_RAFT_FSM_STATE_RETENTION_H

#include "raft_fsm/state/state.h"

/* When the queue's next finished job is to be removed; UINT64_MAX: never. *@state_out is its state. */
uint64_t retention_due(const struct fsm *fsm, uint32_t slot, uint8_t *state_out);

/* When the queue's oldest completed job ended; UINT64_MAX: there is none. */
uint64_t retention_oldest_completed(const struct fsm *fsm, uint32_t slot);

/* A list of finished jobs of the queue changed. */
void retention_changed(struct fsm *fsm, uint32_t slot);

/* More than three quarters are taken: every removal is needed. */
bool retention_memory_is_low(const struct fsm *fsm);

/* When the next completed job of all queues is to be removed for want of room; UINT64_MAX: there is room. */
uint64_t retention_eviction_due(const struct fsm *fsm);

#endif
