/* transition_schedule.h - the only place that changes a schedule: it keeps the calendar, the digest
 * and the size of the state in step. Nothing here refuses. Owner's thread. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_SCHEDULE_H
#define KTH_RAFT_FSM_STATE_TRANSITION_SCHEDULE_H

#include "raft_fsm/state/state.h"

/* A new schedule, to be planned. Requires: there is none of that name. */
uint32_t transition_schedule_add(struct fsm *fsm, const struct command_schedule_set *set);

/* A whole record, for a restore; takes over its blob. */
void transition_schedule_restore(struct fsm *fsm, const struct schedule *schedule);

/* Other text or other policies: a new revision, and to be planned anew if cron or zone is another. */
void transition_schedule_change(struct fsm *fsm, uint32_t slot,
                                const struct command_schedule_set *set);

void transition_schedule_pause(struct fsm *fsm, uint32_t slot, bool paused);
void transition_schedule_remove(struct fsm *fsm, uint32_t slot);

/* Sets when it is due, and when the leader has to look. */
void transition_schedule_plan(struct fsm *fsm, uint32_t slot, uint64_t due_ms, uint64_t look_ms);

/* Notes an outcome; past->at_ms is filled in. @last: the job that later occurrences wait for if they may not overlap;
 * NULL: the same as before. */
void transition_schedule_note(struct fsm *fsm, uint32_t slot, const struct schedule_past *past,
                              const struct kth_id *last);

#endif
