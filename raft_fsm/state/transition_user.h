/* transition_user.h - User state transitions, which update the digest, the state size and
 * fsm_users_index(). The rules in transition.h apply. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_USER_H
#define KTH_RAFT_FSM_STATE_TRANSITION_USER_H

#include "raft_fsm/state/state.h"

/* Adds a new or restored user. No other user may have the same name or any of the same tokens. */
void transition_user_add(struct fsm *fsm, const struct user *user);
void transition_user_remove(struct fsm *fsm, uint32_t slot);

/* Adds @hash to the list of revoked access tokens. A revocation must never fail, so a full list
 * drops its oldest hash. For the same reason, the list does not count toward the state size. */
void transition_token_revoke(struct fsm *fsm, const uint8_t hash[KTH_TOKEN_HASH_BYTES]);

#endif
