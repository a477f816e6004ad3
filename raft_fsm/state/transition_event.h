/* transition_event.h - Publishes job events to the event ring and to the listener. The rules in
 * transition.h apply. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_EVENT_H
#define KTH_RAFT_FSM_STATE_TRANSITION_EVENT_H

#include "raft_fsm/state/state.h"

/* Publishes that event @what (enum kth_job_event) moved @job from state @from to state @to. */
void transition_event(struct fsm *fsm, const struct job *job, uint8_t what, uint8_t from,
                      uint8_t to);

/* Appends @event to the ring. If this overwrites the last event of an expired queue, also removes
 * that queue's record. */
void transition_event_put(struct fsm *fsm, const struct event *event);

#endif
