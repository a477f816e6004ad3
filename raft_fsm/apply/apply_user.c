/* apply_user.c - Commands that set and delete users, their permissions and their access tokens.
 *
 * The state machine does not enforce permissions. The node that handles a request checks them
 * before the command enters the log. Users are few and are exempt from the state size limit, so an
 * administrator can restrict access even when the state is full. */
#include "raft_fsm/apply/commands.h"
#include "raft_fsm/state/transition_user.h"

#define WHY_UNSEEN(verb, release)                                                             \
    "the user has the " verb " permission, which this client cannot show; change the user's " \
    "permissions with release " release " or later"
#define WHY_NONE "no user has that name"

/* Removes the user's access token that expired first, to make space for a new access token. Returns
 * false if none of the user's access tokens has expired. */
static bool drop_expired(struct user *user, uint64_t now_ms)
{
    uint32_t first = user->token_count;
    for (uint32_t i = 0; i < user->token_count; i++) {
        uint64_t expires_ms = user->tokens[i].expires_ms;
        if (expires_ms == 0 || expires_ms > now_ms) continue;
        if (first == user->token_count || expires_ms < user->tokens[first].expires_ms) first = i;
    }
    if (first == user->token_count) return false;
    user_drop_token(user, first);
    return true;
}

/* Adds the access token in @set to @user, whose slot is @slot, unless the user already has it. */
static enum kth_status add_token(const struct fsm *fsm, struct user *user, uint32_t slot,
                                 const struct command_user_set *set, const char **why)
{
    uint32_t token;
    uint32_t owner = user_table_by_token(&fsm->users, set->hash, &token);
    if (owner != SLOT_NONE) {
        *why = "the access token belongs to another user";
        return owner == slot ? KTH_OK : KTH_ERR_CONFLICT;
    }
    if (user_table_is_revoked(&fsm->users, set->hash)) {
        *why = "the access token was revoked and can never be used again; generate another token";
        return KTH_ERR_CONFLICT;
    }
    if (user_token_find(user, user_token_id(set->hash)) != USER_NO_TOKEN) {
        *why = "the user already has an access token with that id; generate another token";
        return KTH_ERR_CONFLICT;
    }
    if (user->token_count == KTH_TOKENS_MAX && !drop_expired(user, fsm->core.wall_ms)) {
        *why = "the user has reached the limit of 4 access tokens; revoke one first";
        return KTH_ERR_LIMIT;
    }
    struct user_token *added = &user->tokens[user->token_count++];
    added->created_ms = fsm->core.wall_ms;
    added->expires_ms = set->expires_ms;
    memcpy(added->hash, set->hash, sizeof(added->hash));
    return KTH_OK;
}

/* Replaces the permissions of @user. An older client lists users without the later verbs, so it
 * would drop those verbs unknowingly. */
static enum kth_status set_rights(struct user *user, const struct command_user_set *set,
                                  const char **why)
{
    uint8_t wanted = user_rights_version(set->rights);
    uint8_t stored = user_rights_version(user_rights(user));
    if (set->version < wanted) {
        *why = wanted == USER_VERSION_MONITOR
                   ? "the monitor permission requires version 2 of this command"
                   : "the operate permission requires version 3 of this command";
        return KTH_ERR_INVALID;
    }
    if (set->version < stored) {
        *why = stored == USER_VERSION_MONITOR ? WHY_UNSEEN("monitor", "0.6.0")
                                              : WHY_UNSEEN("operate", "0.7.0");
        return KTH_ERR_CONFLICT;
    }
    user_set_rights(user, set->rights, set->right_count);
    return KTH_OK;
}

/* Applies @set to @user, a working copy. Returns KTH_OK, or an error with a message in *@why. */
static enum kth_status set_user(const struct fsm *fsm, struct user *user, uint32_t slot,
                                const struct command_user_set *set, const char **why)
{
    if (slot == SLOT_NONE) {
        if ((set->what & USER_SET_RIGHTS) == 0) {
            *why = WHY_NONE;
            return KTH_ERR_NOT_FOUND;
        }
        if (fsm->users.records.used == KTH_USERS_MAX) {
            *why = "the limit of 4096 users has been reached";
            return KTH_ERR_LIMIT;
        }
        user->name_size = (uint8_t)set->name.size;
        memcpy(user->name, set->name.data, set->name.size);
    }
    enum kth_status status = KTH_OK;
    if ((set->what & USER_SET_RIGHTS) != 0) status = set_rights(user, set, why);
    if (status != KTH_OK || (set->what & USER_ADD_TOKEN) == 0) return status;
    return add_token(fsm, user, slot, set, why);
}

/* Removes the user in @slot, and revokes its access tokens that @successor does not have. */
static void remove_user(struct fsm *fsm, uint32_t slot, const struct user *successor)
{
    const struct user *user = user_at(&fsm->users, slot);
    for (uint32_t i = 0; i < user->token_count && fsm_has(fsm, FEATURE_REVOKED_TOKENS); i++) {
        const uint8_t *hash = user->tokens[i].hash;
        bool is_kept = user_token_find(successor, user_token_id(hash)) != USER_NO_TOKEN;
        if (!is_kept) transition_token_revoke(fsm, hash);
    }
    transition_user_remove(fsm, slot);
}

void apply_user_set(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    const struct command_user_set *set = &command->user_set;
    struct user user = {.name_size = 0};
    uint32_t slot = user_table_find(&fsm->users, set->name);
    if (slot != SLOT_NONE) user = *user_at(&fsm->users, slot);
    const char *why = NULL;
    enum kth_status status = set_user(fsm, &user, slot, set, &why);
    if (status != KTH_OK) {
        result_encode_status(out, command->type, status, why);
        return;
    }
    uint8_t outcome = slot == SLOT_NONE ? USER_CREATED : USER_CHANGED;
    if (slot != SLOT_NONE && memcmp(&user, user_at(&fsm->users, slot), sizeof(user)) == 0) {
        outcome = USER_SAME;
    }
    if (outcome == USER_CHANGED) remove_user(fsm, slot, &user);
    if (outcome != USER_SAME) transition_user_add(fsm, &user);
    size_t begin = result_begin(out, command->type);
    buffer_put_u8(out, outcome);
    result_end(out, begin);
}

static void delete_token(struct fsm *fsm, uint32_t slot, uint32_t id, struct buffer *out)
{
    struct user user = *user_at(&fsm->users, slot);
    uint32_t token = user_token_find(&user, id);
    if (token == USER_NO_TOKEN) {
        result_encode_status(out, COMMAND_USER_DELETE, KTH_ERR_NOT_FOUND,
                             "the user has no access token with that id");
        return;
    }
    user_drop_token(&user, token);
    remove_user(fsm, slot, &user);
    transition_user_add(fsm, &user);
    result_encode_status(out, COMMAND_USER_DELETE, KTH_OK, NULL);
}

/* Deletes the user in @slot. A cluster without users is open, so `anonymous` takes the place of the
 * last user, without permissions. */
static void delete_user(struct fsm *fsm, uint32_t slot)
{
    static const struct user anonymous = {.name_size = sizeof(USER_ANONYMOUS) - 1,
                                          .name = USER_ANONYMOUS};
    remove_user(fsm, slot, &anonymous);
    if (fsm_user_count(fsm) == 0 && fsm_has(fsm, FEATURE_CLOSED_ANONYMOUS)) {
        transition_user_add(fsm, &anonymous);
    }
}

void apply_user_delete(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    const struct command_user_delete *delete = &command->user_delete;
    uint32_t slot = user_table_find(&fsm->users, delete->name);
    if (slot == SLOT_NONE) {
        result_encode_status(out, command->type, KTH_ERR_NOT_FOUND, WHY_NONE);
    } else if (delete->what == USER_DELETE_TOKEN) {
        delete_token(fsm, slot, delete->token, out);
    } else {
        delete_user(fsm, slot);
        result_encode_status(out, command->type, KTH_OK, NULL);
    }
}
