/* model_user.c - The model's users, with one list of every access token ever issued. */
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "tests/model/model_parts.h"

static struct model_user *user_find(const struct model *model, struct slice name)
{
    for (unsigned i = 0; i < model->user_count; i++) {
        struct model_user *user = &model->users[i];
        if (!user->deleted && slice_equal(user->name, name)) return user;
    }
    return NULL;
}

static struct model_user *user_add(struct model *model, struct slice name)
{
    struct model_user *list = realloc(model->users, (model->user_count + 1) * sizeof *list);
    KTH_ASSERT(list != NULL);
    model->users = list;
    struct model_user *user = &list[model->user_count++];
    *user = (struct model_user){.name = model_copy(model, name)};
    return user;
}

unsigned model_user_tokens(const struct model *model, const struct model_user *user,
                           struct model_token **tokens_out)
{
    unsigned count = 0;
    for (unsigned i = 0; i < model->user_token_count; i++) {
        struct model_token *token = &model->user_tokens[i];
        if (!token->gone && token->owner == user->number) tokens_out[count++] = token;
    }
    return count;
}

static struct model_token *holder(const struct model *model, const uint8_t *hash)
{
    for (unsigned i = 0; i < model->user_token_count; i++) {
        struct model_token *token = &model->user_tokens[i];
        if (!token->gone && memcmp(token->hash, hash, KTH_TOKEN_HASH_BYTES) == 0) return token;
    }
    return NULL;
}

static bool is_revoked(const struct model *model, const uint8_t *hash)
{
    for (unsigned i = 0; i < model->user_token_count; i++) {
        const struct model_token *token = &model->user_tokens[i];
        if (token->revoked && memcmp(token->hash, hash, KTH_TOKEN_HASH_BYTES) == 0) return true;
    }
    return false;
}

static void revoke_token(const struct model *model, struct model_token *token)
{
    token->gone = true;
    token->revoked = model->level >= 10;
}

/* Why @set's token cannot be added; *@gives_way_out is the one whose place it takes, or NULL. */
static enum kth_status token_fault(const struct model *model, const struct model_user *user,
                                   const struct command_user_set *set,
                                   struct model_token **gives_way_out)
{
    struct model_token *tokens[KTH_TOKENS_MAX];
    unsigned count = user == NULL ? 0 : model_user_tokens(model, user, tokens);
    struct model_token *expired = NULL;
    if (holder(model, set->hash) != NULL || is_revoked(model, set->hash)) return KTH_ERR_CONFLICT;
    for (unsigned i = 0; i < count; i++) {
        if (memcmp(tokens[i]->hash, set->hash, 4) == 0) return KTH_ERR_CONFLICT;
        uint64_t end_ms = tokens[i]->expires_ms;
        bool is_first = expired == NULL || end_ms < expired->expires_ms;
        if (end_ms != 0 && end_ms <= model->wall_ms && is_first) expired = tokens[i];
    }
    *gives_way_out = count == KTH_TOKENS_MAX ? expired : NULL;
    return count == KTH_TOKENS_MAX && expired == NULL ? KTH_ERR_LIMIT : KTH_OK;
}

static void add_token(struct model *model, const struct model_user *user,
                      const struct command_user_set *set)
{
    struct model_token *list =
        realloc(model->user_tokens, (model->user_token_count + 1) * sizeof *list);
    KTH_ASSERT(list != NULL);
    model->user_tokens = list;
    struct model_token *token = &list[model->user_token_count++];
    *token = (struct model_token){
        .owner = user->number,
        .created_ms = model->wall_ms,
        .expires_ms = set->expires_ms,
    };
    memcpy(token->hash, set->hash, sizeof token->hash);
}

static enum kth_status apply_user_set(struct model *model, const struct command_user_set *set,
                                      uint8_t *outcome_out)
{
    struct model_user *user = user_find(model, set->name);
    struct model_token *gives_way = NULL;
    bool sets = (set->what & USER_SET_RIGHTS) != 0;
    const struct model_token *same = holder(model, set->hash);
    bool adds = (set->what & USER_ADD_TOKEN) != 0 &&
                (same == NULL || user == NULL || same->owner != user->number);
    if (user == NULL && !sets) return KTH_ERR_NOT_FOUND;
    if (sets && set->version < user_rights_version(set->rights)) return KTH_ERR_INVALID;
    if (sets && user != NULL && set->version < user_rights_version(user->rights)) {
        return KTH_ERR_CONFLICT;
    }
    enum kth_status status = adds ? token_fault(model, user, set, &gives_way) : KTH_OK;
    if (status != KTH_OK) return status;
    *outcome_out = adds ? USER_CHANGED : USER_SAME;
    if (user == NULL) {
        user = user_add(model, set->name);
        user->number = model->user_count;
        *outcome_out = USER_CREATED;
    } else if (sets && !slice_equal(user->rights, set->rights)) {
        *outcome_out = USER_CHANGED;
    }
    if (sets) user->rights = model_copy(model, set->rights);
    if (sets) user->right_count = set->right_count;
    if (gives_way != NULL) revoke_token(model, gives_way);
    if (adds) add_token(model, user, set);
    return KTH_OK;
}

/* Stores `anonymous` without permissions if no user is left. */
static void keep_closed(struct model *model)
{
    for (unsigned i = 0; i < model->user_count; i++) {
        if (!model->users[i].deleted) return;
    }
    struct model_user *anonymous = user_add(model, slice_text(USER_ANONYMOUS));
    anonymous->number = model->user_count;
}

static enum kth_status apply_delete(struct model *model, const struct command_user_delete *delete)
{
    struct model_token *tokens[KTH_TOKENS_MAX];
    struct model_user *user = user_find(model, delete->name);
    if (user == NULL) return KTH_ERR_NOT_FOUND;
    enum kth_status status = delete->what == USER_DELETE_USER ? KTH_OK : KTH_ERR_NOT_FOUND;
    for (unsigned left = model_user_tokens(model, user, tokens); left > 0; left--) {
        bool is_it = user_token_id(tokens[left - 1]->hash) == delete->token;
        if (delete->what == USER_DELETE_TOKEN && !is_it) continue;
        revoke_token(model, tokens[left - 1]);
        status = KTH_OK;
    }
    if (delete->what == USER_DELETE_USER) user->deleted = true;
    if (model->level >= 10) keep_closed(model);
    return status;
}

void model_user_apply(struct model *model, const struct command *command, struct buffer *results)
{
    uint8_t outcome = USER_SAME;
    bool sets = command->type == COMMAND_USER_SET;
    enum kth_status status = KTH_ERR_VERSION;
    if (model->level >= 2) {
        status = sets ? apply_user_set(model, &command->user_set, &outcome)
                      : apply_delete(model, &command->user_delete);
    }
    if (status != KTH_OK || !sets) {
        result_encode_status(results, command->type, status, NULL);
        return;
    }
    size_t begin = result_begin(results, command->type);
    buffer_put_u8(results, outcome);
    result_end(results, begin);
}
