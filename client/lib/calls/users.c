/* users.c - Manages users, permissions and access tokens. Only a new token's hash is sent to the
 * cluster. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <kathikon/users.h>

#include "client/lib/core/lists.h"
#include "raft_fsm/base/text.h"
#include "rpc/client/values/user_rights.h"
#include "rpc/net/secret.h"

static_assert(KTH_TOKEN_SIZE == SECRET_TOKEN_SIZE && KTH_USER_TOKENS == KTH_TOKENS_MAX,
              "the public constants must match the internal ones");

/* ---- Listing ---- */

/* Formats the permissions of @row, separated by spaces. Returns the size, including the NUL. */
static size_t show_rights(const struct user_row *row, char *to)
{
    struct slice rest = row->rights;
    struct user_right right;
    char *at = to;
    while (user_right_next(&rest, &right)) {
        char text[USER_RIGHT_TEXT_SIZE];
        if (at != to) *at++ = ' ';
        (void)user_right_show(&right, text);
        memcpy(at, text, strlen(text));
        at += strlen(text);
    }
    if (at == to) {
        (void)snprintf(to, sizeof USER_RIGHTS_NONE, "%s", USER_RIGHTS_NONE);
        at += strlen(USER_RIGHTS_NONE);
    }
    *at++ = '\0';
    return (size_t)(at - to);
}

/* Returns the extra space needed because permissions are longer as text than in encoded form. */
static size_t more_for_rights(struct reader *reader)
{
    struct user_row row;
    if (!user_row_next(reader, &row)) return 0;
    return sizeof USER_RIGHTS_NONE + row.right_count * (size_t)USER_VERBS_TEXT_SIZE;
}

static bool take_user(struct reader *reader, void *to, char **texts)
{
    struct kth_user *user = to;
    struct user_row row;
    if (!user_row_next(reader, &row) || !text_is_printable_utf8(row.name) ||
        user_rights_error(row.rights, row.right_count) != NULL) {
        return false;
    }
    *user = (struct kth_user){.token_count = row.token_count};
    for (uint32_t i = 0; i < row.token_count; i++) {
        user->tokens[i] = (struct kth_user_token){
            .id = row.tokens[i].id,
            .created_at_ms = row.tokens[i].created_ms,
            .expires_at_ms = row.tokens[i].expires_ms,
        };
    }
    user->name = text_put(texts, row.name);
    user->rights = *texts;
    *texts += show_rights(&row, *texts);
    return true;
}

static const struct list_kind users = {
    LIST_PAGE, sizeof(struct kth_user), take_user, more_for_rights, "users", "the list"};

enum kth_status kth_users(struct kth_client *client, uint32_t limit, const char *cursor,
                          struct kth_user_list **list_out)
{
    struct call call;
    enum kth_status status = list_begin_page(
        client, &(struct page_request){QUERY_USERS, limit, cursor}, list_out, &call);
    if (status != KTH_OK) return status;
    call.stale = false;
    return list_take(client, client_request(client, &call), &call, &users, list_out);
}

void kth_user_list_free(struct kth_user_list *list)
{
    free(list);
}

/* ---- Changes ---- */

void kth_user_change_init(struct kth_user_change *change)
{
    if (change != NULL) *change = (struct kth_user_change){.size = sizeof *change};
}

enum kth_status kth_token_new(char token_out[KTH_TOKEN_SIZE])
{
    if (token_out == NULL) return KTH_ERR_MISUSE;
    return secret_generate(SECRET_TOKEN_PREFIX, token_out) ? KTH_OK : KTH_ERR_IO;
}

/* Parses space-separated permissions, or "none". */
static enum kth_status read_rights(struct kth_client *client, const char *text,
                                   struct buffer *rights, struct command_user_set *set)
{
    set->what |= USER_SET_RIGHTS;
    set->version = USER_VERSION_OPERATE;
    while (strcmp(text, USER_RIGHTS_NONE) != 0) {
        struct error err;
        text += strspn(text, " ");
        if (text[0] == '\0' && set->right_count > 0) break;
        size_t size = strcspn(text, " ");
        if (set->right_count == KTH_RIGHTS_MAX) {
            return client_fail(client, KTH_ERR_INVALID, "a user can have at most 32 permissions");
        }
        enum kth_status status = user_right_read(slice_of(text, size), rights, &err);
        if (status != KTH_OK) return client_fail(client, status, "%s", err.text);
        set->right_count++;
        text += size;
    }
    set->rights = buffer_slice(rights);
    return KTH_OK;
}

static enum kth_status read_change(struct kth_client *client, const char *name,
                                   const struct kth_user_change *change, struct buffer *rights,
                                   struct command_user_set *set)
{
    enum kth_status status = KTH_OK;
    *set = (struct command_user_set){.name = slice_text(name)};
    if (change->rights != NULL) status = read_rights(client, change->rights, rights, set);
    if (status != KTH_OK || change->token == NULL) return status;
    set->what |= USER_ADD_TOKEN;
    set->expires_ms = change->expires_at_ms;
    if (secret_hash(slice_text(change->token), set->hash)) return KTH_OK;
    return client_fail(
        client, KTH_ERR_INVALID,
        "invalid access token: expected kth_ followed by 64 hex digits, as from kth_token_new()");
}

enum kth_status kth_user_set(struct kth_client *client, const char *name,
                             const struct kth_user_change *change, int *outcome_out)
{
    struct command_user_set set;
    struct buffer rights;
    struct call call;
    uint8_t outcome = USER_SAME;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (name == NULL || change == NULL || change->size != sizeof *change) {
        return client_fail(client, KTH_ERR_MISUSE,
                           "name or change is NULL, or kth_user_change_init() was not called");
    }
    buffer_init(&rights, USER_RIGHTS_BYTES_MAX);
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    enum kth_status status = read_change(client, name, change, &rights, &set);
    if (status == KTH_OK) {
        command_encode_user_set(&call.command, &set);
        status = client_request(client, &call);
    }
    if (status == KTH_OK && user_set_result_decode(call.body, &outcome) != KTH_OK) {
        status = client_fail_format(client, "a user change");
    }
    call_release(&call);
    buffer_release(&rights);
    if (status == KTH_OK && outcome_out != NULL) *outcome_out = outcome;
    return status;
}

static enum kth_status remove_one(struct kth_client *client, uint8_t what, const char *name,
                                  uint32_t token)
{
    struct call call;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (name == NULL) return client_fail(client, KTH_ERR_MISUSE, "name is NULL");
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_user_delete(&call.command,
                               &(struct command_user_delete){what, token, slice_text(name)});
    enum kth_status status = client_request(client, &call);
    call_release(&call);
    return status;
}

enum kth_status kth_user_delete(struct kth_client *client, const char *name)
{
    return remove_one(client, USER_DELETE_USER, name, 0);
}

enum kth_status kth_user_revoke(struct kth_client *client, const char *name, uint32_t token)
{
    return remove_one(client, USER_DELETE_TOKEN, name, token);
}
