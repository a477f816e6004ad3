/* transition_user.h - the only place that changes a user: it keeps the digest, the size of the state and
 * fsm_users_index() in step. Nothing here refuses. Owner's thread. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_USER_H
#define KTH_RAFT_FSM_STATE_TRANSITION_USER_H

#include "raft_fsm/state/state.h"

/* A new user, or a whole record for a restore. Requires: there is none of that name, and nobody has its tokens. */
void transition_user_add(struct fsm *fsm, const struct user *user);
void transition_user_remove(struct fsm *fsm, uint32_t slot);

#endif
