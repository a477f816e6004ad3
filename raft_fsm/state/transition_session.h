/* transition_session.h - the only place that changes a worker's session. Rules as in transition.h. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_SESSION_H
#define KTH_RAFT_FSM_STATE_TRANSITION_SESSION_H

#include "raft_fsm/state/state.h"

/* A new session; returns its slot. The number must be set. */
uint32_t transition_session_add(struct fsm *fsm, const struct session *session);

/* A sign of life: the session ends its time-to-live after now. */
void transition_session_touch(struct fsm *fsm, uint32_t slot);

/* The session's claim @claim_no gave jobs. */
void transition_session_claimed(struct fsm *fsm, uint32_t slot, uint64_t claim_no);

/* Sets what became of the session at its openings, and what an operator wishes of it. */
void transition_session_steer(struct fsm *fsm, uint32_t slot, bool renewed, uint8_t wish);

/* Ends the session, which holds no job any more. */
void transition_session_remove(struct fsm *fsm, uint32_t slot);

#endif
