#include "raft_fsm/state/transition_user.h"

void transition_user_add(struct fsm *fsm, const struct user *user)
{
    user_table_add(&fsm->users, user);
    fsm->hash_sum += user_hash(user);
    fsm_count(fsm, USAGE_OTHER, USER_COST);
    fsm->users_index = fsm->core.index;
}

void transition_user_remove(struct fsm *fsm, uint32_t slot)
{
    fsm->hash_sum -= user_hash(user_at(&fsm->users, slot));
    fsm_uncount(fsm, USAGE_OTHER, USER_COST);
    user_table_remove(&fsm->users, slot);
    fsm->users_index = fsm->core.index;
}

void transition_token_revoke(struct fsm *fsm, const uint8_t hash[KTH_TOKEN_HASH_BYTES])
{
    struct record_queue *revoked = &fsm->users.revoked;
    if (revoked->count == KTH_REVOKED_TOKENS_MAX) {
        fsm->hash_sum -= revoked_token_hash(record_queue_nth(revoked, 0));
        record_queue_drop(revoked);
    }
    (void)record_queue_add(revoked, hash);
    fsm->hash_sum += revoked_token_hash(hash);
}
