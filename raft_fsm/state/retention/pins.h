/* pins.h - Timers that release pinned jobs. A job has one timer, for the reason that its class
 * names. The members of a batch share theirs, so a batch of any size finishes in constant time. */
#ifndef KTH_RAFT_FSM_STATE_RETENTION_PINS_H
#define KTH_RAFT_FSM_STATE_RETENTION_PINS_H

#include "raft_fsm/state/state.h"

/* Counts @job as a dependent that keeps its dependencies for @reason if @sign is 1, and stops
 * counting it if @sign is -1. */
void pins_count_dependent(struct fsm *fsm, const struct job *job, enum job_class reason, int sign);

/* Add or remove the timer of a job whose class ends. */
void pins_add(struct fsm *fsm, uint32_t slot, const struct job *job);
void pins_remove(struct fsm *fsm, uint32_t slot, const struct job *job);

/* Returns the timer of the job whose pin ends first. Its time is UINT64_MAX if no end is known. */
struct timer pins_first(const struct fsm *fsm);

/* Returns when the pin of a batch's @first member ends. The heap of a batch's members has each job's
 * class as its due time, which puts the class that ends sooner first. */
uint64_t pins_batch_end_ms(const struct fsm *fsm, const struct kth_id *batch,
                           const struct timer *first);

#endif
