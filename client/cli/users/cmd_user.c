/* cmd_user.c - kathikon user set, token, revoke, delete; and token: users and tokens are made, changed and removed.
 *
 * A token is made here, and printed alone on stdout, once: the cluster gets its hash. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "client/cli/token_file.h"
#include "client/cli/users/user_pages.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/types/user_commands.h"
#include "rpc/client/os.h"
#include "rpc/client/values/cursor.h"
#include "rpc/client/values/token.h"
#include "rpc/client/values/user_rights.h"
#include "rpc/net/secret.h"

#define EXPIRES_MS_MIN 1000u
#define EXPIRES_MS_MAX (3650ull * 24 * 60 * 60 * 1000)

/* --- a token for a user --- */

static uint64_t expires_ms;
static const char *token_from;

#define TOKEN_FLAGS                                                                            \
    {"expires", "DURATION", "the token ends after this time, such as 30d",                     \
     .ms = {INTO(expires_ms), EXPIRES_MS_MIN, EXPIRES_MS_MAX}},                                \
    {                                                                                          \
        "token-from", "FILE", "take the token in this file (- for stdin)", .text = &token_from \
    }

struct given_token {
    char text[KTH_TOKEN_SIZE]; /* empty: none */
    bool made;                 /* here, and nobody has seen it */
    uint64_t expires_at_ms;
};

static bool token_take(const char *path, struct given_token *token)
{
    struct token read = {0};
    struct error err = {.status = KTH_OK};
    bool is_stdin = strcmp(path, "-") == 0;
    int fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    enum kth_status status =
        fd < 0 ? error_unreadable(&err, errno, path) : token_read_once(fd, path, &read, &err);
    if (fd >= 0 && !is_stdin) (void)close(fd);
    if (status == KTH_OK && !secret_is(SECRET_TOKEN_START, token_slice(&read))) {
        status = error_set(&err, KTH_ERR_INVALID, "%.160s holds no token of a user", path);
    }
    if (status != KTH_OK) {
        tool_message("--token-from: %s", err.text);
        return false;
    }
    (void)snprintf(token->text, sizeof(token->text), "%.*s", (int)read.size, read.text);
    token_wipe(&read);
    return true;
}

static bool token_make(struct given_token *token)
{
    token->made = kth_token_new(token->text) == KTH_OK;
    if (!token->made) tool_message("the system gives no random bytes for a token");
    return token->made;
}

static bool token_begin(struct tool *tool, struct given_token *token)
{
    *token = (struct given_token){.made = false};
    if (!tool_read(tool)) return false;
    if (expires_ms != 0) token->expires_at_ms = os_wall_ms() + expires_ms;
    return token_from == NULL || token_take(token_from, token);
}

/* What was done to a user, and the token that was made for it. */
static int report(const struct tool *tool, const char *name, const char *done,
                  const struct given_token *token)
{
    uint8_t hash[SECRET_HASH_BYTES];
    char id[12] = "";
    if (secret_hash(slice_text(token->text), hash)) {
        (void)snprintf(id, sizeof(id), "%08" PRIx32, user_token_id(hash));
    }
    if (token->made) token_file_close_stdout();
    if (tool->json) {
        output_open();
        output_text("name", name);
        output_text("outcome", done);
        output_text("token_id", id[0] == '\0' ? NULL : id);
        output_text("token", token->made ? token->text : NULL);
        return output_close() ? TOOL_OK : TOOL_REFUSED;
    }
    tool_message("user '%s': %s%s%s", name, done, id[0] == '\0' ? "" : ", with the token ", id);
    if (!token->made) return TOOL_OK;
    tool_message("here is the token; it cannot be shown again");
    (void)puts(token->text);
    return TOOL_OK;
}

static int change(struct tool *tool, const char *name, const char *rights,
                  const struct given_token *token)
{
    static const char *const words[] = {"as it was", "created", "changed"};
    struct kth_user_change wanted;
    int outcome = KTH_USER_SAME;
    kth_user_change_init(&wanted);
    wanted.rights = rights;
    if (token->text[0] != '\0') {
        wanted.token = token->text;
        wanted.expires_at_ms = token->expires_at_ms;
    }
    enum kth_status status = kth_user_set(tool->client, name, &wanted, &outcome);
    if (status == KTH_ERR_UNKNOWN && token->made) {
        int code = users_failed(tool, tool->command->name, status);
        tool_message("if it was done, its token is lost: kathikon user token %s makes another",
                     name);
        return code;
    }
    if (status != KTH_OK) return users_failed(tool, tool->command->name, status);
    /* It was there without a record of its own. */
    bool first = outcome == KTH_USER_CREATED && strcmp(name, USERS_ANONYMOUS) == 0;
    return report(tool, name, words[first ? KTH_USER_CHANGED : outcome], token);
}

/* --- user set --- */

static const struct tool_flag set_flags[] = {
    TOKEN_FLAGS,
    {"no-token", .help = "make no token for a new user: it has a certificate"},
    TOOL_FLAGS_END};

#define RIGHTS_SIZE (KTH_RIGHTS_MAX * (USER_RIGHT_TEXT_SIZE + 1u))

/* Writes the right that @text means, however long that is, to @right. False: it is none, and it was said. */
static bool right_take(const struct tool *tool, const char *text, char right[USER_RIGHT_TEXT_SIZE])
{
    struct buffer bytes;
    struct error err;
    struct user_right found;
    buffer_init(&bytes, USER_RIGHTS_BYTES_MAX);
    bool sound = user_right_read(slice_text(text), &bytes, &err) == KTH_OK;
    if (sound) {
        struct slice rest = buffer_slice(&bytes);
        sound = user_right_next(&rest, &found);
        KTH_ASSERT(sound);
        (void)user_right_show(&found, right);
    } else {
        (void)tool_usage(tool, "%s", err.text);
    }
    buffer_release(&bytes);
    return sound;
}

/* All arguments behind the name, with blanks between them. */
static bool rights_take(const struct tool *tool, char rights[RIGHTS_SIZE])
{
    size_t size = 0;
    if (tool->argc == 2 && strcmp(tool->argv[1], USER_RIGHTS_NONE) == 0) {
        (void)snprintf(rights, RIGHTS_SIZE, "%s", USER_RIGHTS_NONE);
        return true;
    }
    if (tool->argc - 1 > (int)KTH_RIGHTS_MAX) {
        (void)tool_usage(tool, "a user has at most %u rights", KTH_RIGHTS_MAX);
        return false;
    }
    for (int i = 1; i < tool->argc; i++) {
        char right[USER_RIGHT_TEXT_SIZE];
        if (!right_take(tool, tool->argv[i], right)) return false;
        int more = snprintf(rights + size, RIGHTS_SIZE - size, "%s%s", i == 1 ? "" : " ", right);
        KTH_ASSERT(more > 0);
        size += (size_t)more;
    }
    return true;
}

/* Only a new user gets a token by itself: who has one goes on with it. */
static int set_in(struct tool *tool, const char *rights, struct given_token *token)
{
    static struct user_pages found;
    int code = TOOL_OK;
    const char *name = tool->argv[0];
    bool anonymous = strcmp(name, USERS_ANONYMOUS) == 0;
    if (!users_find_all(tool, &found, &code)) return code;
    bool there = users_find(&found, name) != NULL;
    const struct kth_user *door = users_find(&found, USERS_ANONYMOUS);
    bool open = door != NULL && user_may_all(door);
    users_free(&found);
    if (there && tool_given(tool, "expires") && token->text[0] == '\0') {
        return tool_usage(tool, "'%s' is there, and --expires is for a new token: user token",
                          name);
    }
    bool wanted = !there && !anonymous && !tool_given(tool, "no-token");
    if (wanted && token->text[0] == '\0' && !token_make(token)) return TOOL_REFUSED;
    code = change(tool, name, rights, token);
    if (code == TOOL_OK && open && !anonymous) {
        tool_message("whoever shows no token may still do everything, until kathikon user set "
                     "anonymous none");
    }
    return code;
}

static int set_run(struct tool *tool)
{
    char rights[RIGHTS_SIZE];
    struct given_token token;
    if (!token_begin(tool, &token) || !tool_excludes(tool, "no-token", "token-from") ||
        !tool_excludes(tool, "no-token", "expires") || !rights_take(tool, rights) ||
        !tool_connect(tool)) {
        return TOOL_USAGE;
    }
    int code = set_in(tool, rights, &token);
    secret_wipe(&token, sizeof(token));
    return code;
}

const struct tool_command command_user_set = {
    "user set", "NAME RIGHT...",
    "make a user, or change a user's rights\n"
    "A RIGHT has one or more of the verbs inspect, enqueue, claim and manage, and a queue:\n"
    "`enqueue,claim:mail`. `inspect:mail.*` holds for all queues whose names begin so,\n"
    "`inspect:*` for all queues. `cluster` allows everything, and `none` nothing. The rights\n"
    "that you give replace the earlier ones. The token of a new user is printed once. Programs\n"
    "show it to the cluster with KATHIKON_TOKEN_FILE or KATHIKON_TOKEN.\n",
    set_flags, set_run};

/* --- user token --- */

static const struct tool_flag token_flags_all[] = {TOKEN_FLAGS, TOOL_FLAGS_END};

static int user_token_run(struct tool *tool)
{
    struct given_token token;
    if (!token_begin(tool, &token) || !tool_connect(tool)) return TOOL_USAGE;
    if (token.text[0] == '\0' && !token_make(&token)) return TOOL_REFUSED;
    int code = change(tool, tool->argv[0], NULL, &token);
    secret_wipe(&token, sizeof(token));
    return code;
}

const struct tool_command command_user_token = {
    "user token", "NAME",
    "make another token for a user, and print it\n"
    "A user has at most four tokens. Hand out the new one, then end the old one with `user\n"
    "revoke`.\n",
    token_flags_all, user_token_run};

/* --- user revoke, user delete --- */

static int removed(const struct tool *tool, const char *name, enum kth_status status)
{
    static const struct given_token none = {.made = false};
    if (status != KTH_OK) return users_failed(tool, tool->command->name, status);
    return report(tool, name, tool->argc == 2 ? "token revoked" : "deleted", &none);
}

static int user_revoke_run(struct tool *tool)
{
    uint8_t id[4];
    struct slice text;
    if (!tool_read(tool)) return TOOL_USAGE;
    text = slice_text(tool->argv[1]);
    if (text.size != 2 * sizeof(id) || !cursor_read_into(text, id)) {
        /* It may be the token itself, by mistake. */
        return tool_usage(tool, "that is no id of a token, which has 8 hex digits: kathikon users "
                                "has them");
    }
    uint32_t number = (uint32_t)id[0] << 24 | (uint32_t)id[1] << 16 | (uint32_t)id[2] << 8 | id[3];
    if (!tool_connect(tool)) return TOOL_USAGE;
    return removed(tool, tool->argv[0], kth_user_revoke(tool->client, tool->argv[0], number));
}

const struct tool_command command_user_revoke = {
    "user revoke", "NAME TOKEN-ID", "end a user's token, and all connections made with it", NULL,
    user_revoke_run};

static int user_delete_run(struct tool *tool)
{
    if (!tool_read(tool)) return TOOL_USAGE;
    int code = tool_confirm(tool, "the user '%.64s' is deleted, with all tokens", tool->argv[0]);
    if (code != TOOL_OK) return code;
    if (!tool_connect(tool)) return TOOL_USAGE;
    return removed(tool, tool->argv[0], kth_user_delete(tool->client, tool->argv[0]));
}

const struct tool_command command_user_delete = {
    "user delete", "NAME", "remove a user and its tokens", NULL, user_delete_run};

/* --- token --- */

static int token_run(struct tool *tool)
{
    struct given_token token;
    if (!tool_read(tool)) return TOOL_USAGE;
    if (!token_make(&token)) return TOOL_REFUSED;
    int code = TOOL_OK;
    token_file_close_stdout();
    if (tool->json) {
        output_open();
        output_text("token", token.text);
        code = output_close() ? TOOL_OK : TOOL_REFUSED;
    } else {
        (void)puts(token.text);
    }
    secret_wipe(&token, sizeof(token));
    return code;
}

const struct tool_command command_token = {
    "token", "",
    "print a new token that belongs to no user yet; needs no cluster\n"
    "`kathikon user set NAME RIGHT... --token-from FILE` gives the token to a user.\n",
    NULL, token_run};
