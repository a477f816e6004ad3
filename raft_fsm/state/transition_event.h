/* transition_event.h - what happens to jobs, told to the ring of events and to whoever listens. Rules as in
 * transition.h. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_EVENT_H
#define KTH_RAFT_FSM_STATE_TRANSITION_EVENT_H

#include "raft_fsm/state/state.h"

/* @what (enum kth_job_event) happened to @job, and took it from one state to another. */
void transition_event(struct fsm *fsm, const struct job *job, uint8_t what, uint8_t from,
                      uint8_t to);

/* Puts @event into the ring. The name of a lapsed queue goes with the last event that has its number. */
void transition_event_put(struct fsm *fsm, const struct event *event);

#endif
