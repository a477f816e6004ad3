#include "client/cli/users/permissions.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/users/user_pages.h"
#include "raft_fsm/base/text.h"
#include "rpc/client/values/user_rights.h"
#include "rpc/net/secret.h"

static bool has_local_admin_token(struct kth_client *client)
{
    struct token token = {0};
    struct error ignored;
    (void)credential_get(&client->credential, &token, &ignored);
    bool is_local = secret_is(SECRET_PASS_PREFIX, token_slice(&token));
    token_wipe(&token);
    return is_local;
}

static void rights_parse(const char *text, struct buffer *rights)
{
    struct error ignored;
    for (; *text != '\0'; text += strspn(text, " ")) {
        const struct slice right = slice_of(text, strcspn(text, " "));
        if (user_right_read(right, rights, &ignored) != KTH_OK) {
            buffer_clear(rights); /* A verb of a later release could allow anything. */
            return;
        }
        text += right.size;
    }
}

/* Returns the caller's encoded permissions, or an empty slice if they are unlimited or unknown. */
static struct slice own_rights(struct kth_client *client)
{
    static struct buffer rights;
    char error[CALL_ERROR_SIZE];
    struct kth_user_list *list = NULL;
    if (rights.size_max != 0) return buffer_slice(&rights);
    buffer_init(&rights, USER_RIGHTS_BYTES_MAX);
    (void)snprintf(error, sizeof error, "%s", kth_client_error(client));
    /* Only an administrator sees other users. */
    if (!has_local_admin_token(client) && kth_users(client, 2, NULL, &list) == KTH_OK &&
        list->count == 1 && !user_has_full_access(&list->users[0])) {
        rights_parse(list->users[0].rights, &rights);
    }
    kth_user_list_free(list);
    (void)client_fail(client, KTH_ERR_REFUSED, "%s", error); /* Restores the message. */
    return buffer_slice(&rights);
}

bool permission_is_missing(struct kth_client *client, enum permission needed, struct slice queue)
{
    struct slice rights = own_rights(client);
    struct user_right right;
    if (rights.size == 0) return false;
    while (user_right_next(&rights, &right)) {
        if ((right.verbs & needed) != 0 && text_matches_pattern(right.pattern, queue)) return false;
    }
    return true;
}

void permission_report(const char *what, enum permission needed, struct slice queue)
{
    const char *verbs = "manage";
    if (needed == PERMISSION_OPERATE) verbs = "operate or manage";
    if (needed == PERMISSION_VIEW) verbs = "operate or inspect";
    cli_message("%s requires the %s permission on '%.*s'; kathikon whoami shows your permissions",
                what, verbs, (int)queue.size, (const char *)queue.data);
}

void permission_report_monitored(struct kth_client *client, struct slice queue)
{
    struct slice rights = own_rights(client);
    struct user_right right;
    while (user_right_next(&rights, &right)) {
        const struct slice name = queue.size > 0 ? queue : right.pattern;
        if ((right.verbs & COMMAND_VERB_MONITOR) != 0 &&
            text_matches_pattern(right.pattern, name) &&
            permission_is_missing(client, PERMISSION_VIEW, name)) {
            permission_report("viewing the jobs that you may only monitor", PERMISSION_VIEW, name);
            return;
        }
    }
}
