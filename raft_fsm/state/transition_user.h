/* transition_user.h - User state transitions, which update the digest, the state size and
 * fsm_users_index(). The rules in transition.h apply. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_USER_H
#define KTH_RAFT_FSM_STATE_TRANSITION_USER_H

#include "raft_fsm/state/state.h"

/* Adds a new or restored user. No other user may have the same name or any of the same tokens. */
void transition_user_add(struct fsm *fsm, const struct user *user);
void transition_user_remove(struct fsm *fsm, uint32_t slot);

#endif
