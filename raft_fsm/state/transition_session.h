/* transition_session.h - Worker session state transitions. The rules in transition.h apply. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_SESSION_H
#define KTH_RAFT_FSM_STATE_TRANSITION_SESSION_H

#include "raft_fsm/state/state.h"

/* Returns true for a session that a node opened for claims without a session. Unrelated workers share
 * that session, and none of them receives its control requests. */
bool session_is_pooled(const struct session *session);

/* Adds a session and returns its slot. The session's number must already be set. */
uint32_t transition_session_add(struct fsm *fsm, const struct session *session);

/* Renews the session, even an expired one, so that it expires one time-to-live from now. */
void transition_session_touch(struct fsm *fsm, uint32_t slot);

/* Marks a session that holds leases as expired. It becomes due again after one time-to-live. */
void transition_session_expire(struct fsm *fsm, uint32_t slot);

/* Records that the session's claim @claim_no received jobs. */
void transition_session_claimed(struct fsm *fsm, uint32_t slot, uint64_t claim_no);

/* Sets the session's automatic renewal flag and the operator's control request. */
void transition_session_set_control(struct fsm *fsm, uint32_t slot, bool renewed, uint8_t wish);

/* Sets the process id, unless the session has one or holds a suspect. A session that was
 * opened below feature level 6 gets its id in this way. */
void transition_session_adopt_process(struct fsm *fsm, uint32_t slot, uint64_t process);

/* Adds a task list with a new id, and returns its slot. A session must refer to the list next. */
uint32_t transition_task_list_add(struct fsm *fsm, struct slice names);

/* Gives the session the stored task list with @id, or no list if @id is 0. */
void transition_session_set_tasks(struct fsm *fsm, uint32_t slot, uint64_t id);

/* Removes the session, which must hold no jobs. */
void transition_session_remove(struct fsm *fsm, uint32_t slot);

#endif
