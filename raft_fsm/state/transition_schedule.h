/* transition_schedule.h - Schedule state transitions, which update the schedule timers, the digest
 * and the state size. The rules in transition.h apply. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_SCHEDULE_H
#define KTH_RAFT_FSM_STATE_TRANSITION_SCHEDULE_H

#include "raft_fsm/state/state.h"

/* Creates a schedule and returns its slot. The name must be new. The leader computes the first
 * occurrence later. */
uint32_t transition_schedule_add(struct fsm *fsm, const struct command_schedule_set *set);

/* Adds a restored record and takes ownership of its blob. */
void transition_schedule_restore(struct fsm *fsm, const struct schedule *schedule);

/* Returns KTH_OK if the limits allow @new_count more schedules and @cost more bytes of state, or an
 * error with a message in *@why_out. */
enum kth_status schedule_check_capacity(const struct fsm *fsm, uint32_t new_count, uint64_t cost,
                                        const char **why_out);

/* Checks the revision and the limits for @set in the same way. @slot is SLOT_NONE for a new
 * schedule. */
enum kth_status schedule_check_set(const struct fsm *fsm, uint32_t slot,
                                   const struct command_schedule_set *set, const char **why_out);

/* Returns true if @set would not change the schedule at @slot. */
bool schedule_is_same(const struct fsm *fsm, uint32_t slot, const struct command_schedule_set *set);

/* Replaces the schedule's cron expression, time zone, job template and policies, and assigns a new
 * revision. If the cron expression or the time zone changed, the leader must compute the next
 * occurrence again. */
void transition_schedule_change(struct fsm *fsm, uint32_t slot,
                                const struct command_schedule_set *set);

void transition_schedule_pause(struct fsm *fsm, uint32_t slot, bool paused);
void transition_schedule_remove(struct fsm *fsm, uint32_t slot);

/* Sets the next occurrence and the time at which the leader next evaluates the schedule. */
void transition_schedule_plan(struct fsm *fsm, uint32_t slot, uint64_t due_ms,
                              uint64_t evaluate_ms);

/* Records the outcome of an occurrence, stamped with the current time. @last becomes the schedule's
 * last job, which blocks later occurrences while it is unfinished if the schedule does not allow
 * overlap. Pass NULL to leave the last job unchanged. */
void transition_schedule_add_outcome(struct fsm *fsm, uint32_t slot,
                                     const struct schedule_past *past, const struct kth_id *last);

#endif
