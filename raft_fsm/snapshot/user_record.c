#include "raft_fsm/snapshot/user_record.h"

#include "raft_fsm/state/transition_user.h"

size_t user_record_encode(const struct user *user, uint8_t to[USER_RECORD_BYTES_MAX])
{
    uint8_t *at = to;
    *at++ = user->name_size;
    *at++ = user->right_count;
    *at++ = user->token_count;
    put_u16(at, (uint16_t)user->rights_size);
    memcpy(at + 2, user->name, user->name_size);
    at += 2 + user->name_size;
    memcpy(at, user->rights, user->rights_size);
    at += user->rights_size;
    for (uint32_t i = 0; i < user->token_count; i++, at += USER_TOKEN_BYTES) {
        put_u64(at, user->tokens[i].created_ms);
        put_u64(at + 8, user->tokens[i].expires_ms);
        memcpy(at + 16, user->tokens[i].hash, KTH_TOKEN_HASH_BYTES);
    }
    return (size_t)(at - to);
}

/* Returns true if @user is consistent with the rest of the state. */
static bool user_fits(const struct fsm *fsm, const struct user *user)
{
    uint32_t token;
    if (!fsm_has(fsm, FEATURE_USERS) || fsm->users.records.used == KTH_USERS_MAX) return false;
    if (fsm->users.revoked.count > 0) return false; /* The users come first. */
    if (user_table_find(&fsm->users, user_name(user)) != SLOT_NONE) return false;
    for (uint32_t i = 0; i < user->token_count; i++) {
        if (user->tokens[i].created_ms > fsm->core.wall_ms) return false;
        if (user_table_by_token(&fsm->users, user->tokens[i].hash, &token) != SLOT_NONE) {
            return false;
        }
    }
    return true;
}

enum kth_status user_record_restore(struct fsm *fsm, struct slice fields)
{
    struct reader reader;
    reader_init(&reader, fields);
    struct user user = {.name_size = read_u8(&reader)};
    uint8_t right_count = read_u8(&reader);
    user.token_count = read_u8(&reader);
    uint16_t rights_size = read_u16(&reader);
    if (user.name_size > KTH_USER_NAME_MAX || user.token_count > KTH_TOKENS_MAX ||
        rights_size > sizeof(user.rights)) {
        return KTH_ERR_FORMAT;
    }
    read_copy(&reader, user.name, user.name_size);
    struct slice rights = read_slice(&reader, rights_size);
    for (uint32_t i = 0; i < user.token_count; i++) {
        user.tokens[i].created_ms = read_u64(&reader);
        user.tokens[i].expires_ms = read_u64(&reader);
        read_copy(&reader, user.tokens[i].hash, KTH_TOKEN_HASH_BYTES);
    }
    if (!reader_done(&reader)) return KTH_ERR_FORMAT;
    user_set_rights(&user, rights, right_count);
    if (user_invalid_reason(&user) != NULL || !user_fits(fsm, &user)) return KTH_ERR_CORRUPT;
    transition_user_add(fsm, &user);
    return KTH_OK;
}

enum kth_status revoked_record_restore(struct fsm *fsm, struct slice fields)
{
    uint32_t token;
    if (fields.size != KTH_TOKEN_HASH_BYTES) return KTH_ERR_FORMAT;
    if (!fsm_has(fsm, FEATURE_REVOKED_TOKENS) ||
        fsm->users.revoked.count == KTH_REVOKED_TOKENS_MAX ||
        user_table_by_token(&fsm->users, fields.data, &token) != SLOT_NONE) {
        return KTH_ERR_CORRUPT;
    }
    transition_token_revoke(fsm, fields.data);
    return KTH_OK;
}
