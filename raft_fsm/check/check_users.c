#include "raft_fsm/check/check_parts.h"

static const char *check_user(const struct fsm *fsm, uint32_t slot)
{
    const struct user *user = user_at(&fsm->users, slot);
    const char *why = user_invalid_reason(user);
    if (why != NULL) return why;
    if (user_table_find(&fsm->users, user_name(user)) != slot) {
        return "a user is not found by its name";
    }
    for (uint32_t i = 0; i < user->token_count; i++) {
        uint32_t token;
        bool is_found = user_table_by_token(&fsm->users, user->tokens[i].hash, &token) == slot;
        if (!is_found || token != i) return "a user is not found by its token";
    }
    return NULL;
}

const char *check_users(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes)
{
    struct slice before = slice_of(NULL, 0);
    struct name_place place = {.block = 0};
    uint32_t tokens = 0;
    uint32_t count = 0;
    uint32_t slot;
    while ((slot = name_order_next(&fsm->users.names, &place)) != SLOT_NONE) {
        const struct user *user = user_at(&fsm->users, slot);
        if (slice_compare(before, user_name(user)) >= 0) return "users are out of order";
        const char *why = check_user(fsm, slot);
        if (why != NULL) return why;
        *hash_sum += user_hash(user);
        *state_bytes += USER_COST;
        tokens += user->token_count;
        before = user_name(user);
        count++;
    }
    for (uint32_t i = 0; i < fsm->users.revoked.count; i++) {
        uint32_t token;
        const uint8_t *hash = record_queue_nth(&fsm->users.revoked, i);
        if (user_table_by_token(&fsm->users, hash, &token) != SLOT_NONE) {
            return "a user has a revoked access token";
        }
        *hash_sum += revoked_token_hash(hash);
    }
    if (count != fsm->users.records.used) return "a user is missing from the name index";
    return tokens == fsm->users.by_token.count ? NULL : "the access token index has the wrong size";
}
