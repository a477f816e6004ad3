/* transition_schedule.h - Schedule state transitions, which update the schedule timers, the digest
 * and the state size. The rules in transition.h apply. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_SCHEDULE_H
#define KTH_RAFT_FSM_STATE_TRANSITION_SCHEDULE_H

#include "raft_fsm/state/state.h"

/* Creates a schedule for the leader to plan, and returns its slot. The name must be new. */
uint32_t transition_schedule_add(struct fsm *fsm, const struct command_schedule_set *set);

/* Adds a restored record and takes ownership of its blob. */
void transition_schedule_restore(struct fsm *fsm, const struct schedule *schedule);

/* Replaces the schedule's text and policies, and assigns a new revision. If the cron expression or
 * the time zone changed, the leader must plan the schedule again. */
void transition_schedule_change(struct fsm *fsm, uint32_t slot,
                                const struct command_schedule_set *set);

void transition_schedule_pause(struct fsm *fsm, uint32_t slot, bool paused);
void transition_schedule_remove(struct fsm *fsm, uint32_t slot);

/* Sets the next occurrence and the time at which the leader next evaluates the schedule. */
void transition_schedule_plan(struct fsm *fsm, uint32_t slot, uint64_t due_ms,
                              uint64_t evaluate_ms);

/* Records an outcome with the current time as at_ms. @last is the job that blocks later occurrences
 * if overlap is not allowed. Pass NULL to keep the previous job. */
void transition_schedule_add_outcome(struct fsm *fsm, uint32_t slot,
                                     const struct schedule_past *past, const struct kth_id *last);

#endif
