/* cmd_user.c - `kathikon user` and `kathikon token`: manages users and their access tokens.
 *
 * The CLI generates each access token and prints it once, with nothing else on stdout, or writes it
 * to the file of --token-to. The cluster receives only the token's hash. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "client/cli/token_file.h"
#include "client/cli/users/revocation_check.h"
#include "client/cli/users/token_output.h"
#include "client/cli/users/user_pages.h"
#include "client/lib/core/credential.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/types/user_commands.h"
#include "rpc/client/os.h"
#include "rpc/client/values/cursor.h"
#include "rpc/client/values/token.h"
#include "rpc/client/values/user_rights.h"
#include "rpc/net/secret.h"

#define EXPIRES_MS_MIN 1000u
#define EXPIRES_MS_MAX (3650ull * 24 * 60 * 60 * 1000)

/* --- Access tokens --- */

static uint64_t expires_ms;
static const char *token_from;
static const char *token_to;

#define TOKEN_FLAGS                                                                     \
    {"expires", "DURATION", "expire the access token after this duration, such as 30d", \
     .ms = {INTO(expires_ms), EXPIRES_MS_MIN, EXPIRES_MS_MAX}},                         \
        {"token-to", "FILE", "write a new access token to this file instead of stdout", \
         .text = &token_to},                                                            \
    {                                                                                   \
        "token-from", "FILE", "use the access token in this file (- for stdin)",        \
            .text = &token_from                                                         \
    }

struct given_token {
    char text[KTH_TOKEN_SIZE]; /* Empty if there is no token. */
    bool generated; /* This process generated the access token, so it must output the token. */
    uint64_t expires_at_ms;
};

static bool token_read_file(const char *path, struct given_token *token)
{
    struct token read = {0};
    struct error err = {.status = KTH_OK};
    bool is_stdin = strcmp(path, "-") == 0;
    int fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    enum kth_status status =
        fd < 0 ? error_unreadable(&err, errno, path) : token_read_once(fd, path, &read, &err);
    if (fd >= 0 && !is_stdin) (void)close(fd);
    if (status == KTH_OK && !secret_is(SECRET_TOKEN_PREFIX, token_slice(&read))) {
        status = error_set(
            &err, KTH_ERR_INVALID,
            "%.160s does not contain a user's access token; generate one with kathikon token",
            path);
    }
    if (status != KTH_OK) {
        cli_message("--token-from: %s", err.text);
        return false;
    }
    (void)snprintf(token->text, sizeof(token->text), "%.*s", (int)read.size, read.text);
    token_wipe(&read);
    return true;
}

static bool token_generate(struct given_token *token)
{
    token->generated = kth_token_new(token->text) == KTH_OK;
    if (!token->generated) {
        cli_message("cannot generate an access token: the system's random number generator failed");
    }
    return token->generated;
}

static bool token_begin(struct cli *cli, struct given_token *token)
{
    *token = (struct given_token){.generated = false};
    if (!cli_read(cli) || !cli_excludes(cli, "token-from", "token-to")) return false;
    if (expires_ms != 0) token->expires_at_ms = os_wall_ms() + expires_ms;
    return token_from == NULL || token_read_file(token_from, token);
}

/* Prints the outcome for a user, and any generated access token. Returns the exit code. */
static int report(const struct cli *cli, const char *name, const char *done,
                  const struct given_token *token)
{
    uint8_t hash[SECRET_HASH_BYTES];
    char id[12] = "";
    if (secret_hash(slice_text(token->text), hash)) {
        (void)snprintf(id, sizeof(id), "%08" PRIx32, user_token_id(hash));
    }
    bool prints_token = token->generated && token_to == NULL;
    if (prints_token) token_file_restrict_stdout();
    if (cli->json) {
        output_open();
        output_text("name", name);
        output_text("outcome", done);
        output_text("token_id", id[0] == '\0' ? NULL : id);
        output_text("token", prints_token ? token->text : NULL);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    cli_message("user '%s': %s%s%s", name, done, id[0] == '\0' ? "" : ", token id ", id);
    if (token_to != NULL && !token->generated) {
        cli_message("no access token was created, so '%.300s' was not written; to create one, use "
                    "kathikon user token",
                    token_to);
    }
    if (!prints_token) return CLI_OK;
    cli_message("store the new access token (on standard output) now; it cannot be shown again");
    (void)puts(token->text);
    return CLI_OK;
}

/* Returns true if @user, which may be NULL, already has @token with a different expiry. A
 * repeated command computes a slightly later expiry, so 1% of the duration is no difference. */
static bool has_other_expiry(const struct kth_user *user, const struct given_token *token)
{
    uint8_t hash[SECRET_HASH_BYTES];
    if (user == NULL || !secret_hash(slice_text(token->text), hash)) return false;
    for (uint32_t i = 0; i < user->token_count; i++) {
        if (user->tokens[i].id != user_token_id(hash)) continue;
        uint64_t stored_ms = user->tokens[i].expires_at_ms;
        return stored_ms > token->expires_at_ms ||
               token->expires_at_ms - stored_ms > expires_ms / 100;
    }
    return false;
}

static void warn_of_kept_expiry(const char *name)
{
    cli_message("warning: user '%s' already has this access token with a different expiry, which "
                "stays as it is (see kathikon users); to change the expiry, replace the token",
                name);
}

static int send_change(struct cli *cli, const char *name, const char *rights,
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
    struct token_output output;
    bool writes_file = token->generated && token_to != NULL;
    if (writes_file && !token_output_prepare(&output, token_to, token->text)) return CLI_REFUSED;
    enum kth_status status = kth_user_set(cli->client, name, &wanted, &outcome);
    if (writes_file && status != KTH_OK) token_output_discard(&output);
    if (status == KTH_ERR_UNKNOWN && token->generated) {
        int code = cli_failed(cli, cli->command->name, status);
        cli_message("the change may have succeeded, but its new access token cannot be shown; run "
                    "kathikon user token %s to "
                    "create another",
                    name);
        return code;
    }
    if (status != KTH_OK) return cli_failed(cli, cli->command->name, status);
    if (writes_file && !token_output_commit(&output)) return CLI_REFUSED;
    /* The anonymous user always exists, even before it has a stored record. */
    bool first = outcome == KTH_USER_CREATED && strcmp(name, USERS_ANONYMOUS) == 0;
    return report(cli, name, words[first ? KTH_USER_CHANGED : outcome], token);
}

/* Changes the user, and waits until the other nodes have applied the change, so that a new access
 * token works on each of them. Returns the exit code. */
static int change(struct cli *cli, const char *name, const char *rights,
                  const struct given_token *token)
{
    struct kth_member_list *members = NULL;
    /* The members come first, because the first user ends the access of an anonymous caller. */
    enum kth_status status = kth_cluster(cli->client, &members);
    if (status != KTH_OK) return cli_failed(cli, cli->command->name, status);
    int code = send_change(cli, name, rights, token);
    (void)fflush(stdout); /* An interrupted wait must not lose the access token. */
    if (code == CLI_OK) user_change_wait(cli, members);
    kth_member_list_free(members);
    return code;
}

/* --- user set --- */

static const struct cli_flag set_flags[] = {
    TOKEN_FLAGS,
    {"no-token", .help = "create no access token; use this if the user has a TLS certificate"},
    CLI_FLAGS_END};

#define RIGHTS_SIZE (KTH_RIGHTS_MAX * (USER_RIGHT_TEXT_SIZE + 1u))

/* Parses the permission @text and writes it to @right in canonical form, which has a bounded
 * length. Prints a usage error and returns false if @text is invalid. */
static bool permission_parse(const struct cli *cli, const char *text,
                             char right[USER_RIGHT_TEXT_SIZE])
{
    struct buffer bytes;
    struct error err;
    struct user_right found;
    buffer_init(&bytes, USER_RIGHTS_BYTES_MAX);
    bool valid = user_right_read(slice_text(text), &bytes, &err) == KTH_OK;
    if (valid) {
        struct slice rest = buffer_slice(&bytes);
        valid = user_right_next(&rest, &found);
        KTH_ASSERT(valid);
        (void)user_right_show(&found, right);
    } else {
        (void)cli_usage(cli, "%s", err.text);
    }
    buffer_release(&bytes);
    return valid;
}

/* Joins the permissions that follow the user name, separated by spaces. Prints a usage error and
 * returns false if they are invalid. */
static bool permissions_parse(const struct cli *cli, char rights[RIGHTS_SIZE])
{
    size_t size = 0;
    if (cli->argc == 2 && strcmp(cli->argv[1], USER_RIGHTS_NONE) == 0) {
        (void)snprintf(rights, RIGHTS_SIZE, "%s", USER_RIGHTS_NONE);
        return true;
    }
    if (cli->argc - 1 > (int)KTH_RIGHTS_MAX) {
        (void)cli_usage(cli, "a user can have at most %u permissions", KTH_RIGHTS_MAX);
        return false;
    }
    for (int i = 1; i < cli->argc; i++) {
        char right[USER_RIGHT_TEXT_SIZE];
        if (!permission_parse(cli, cli->argv[i], right)) return false;
        int more = snprintf(rights + size, RIGHTS_SIZE - size, "%s%s", i == 1 ? "" : " ", right);
        KTH_ASSERT(more > 0);
        size += (size_t)more;
    }
    return true;
}

/* Creates or updates the user and returns the exit code. An access token is generated only for a
 * new user. An existing user's tokens stay valid. */
static int set_user(struct cli *cli, const char *rights, struct given_token *token)
{
    static struct user_pages found;
    int code = CLI_OK;
    const char *name = cli->argv[0];
    bool anonymous = strcmp(name, USERS_ANONYMOUS) == 0;
    if (!users_find_all(cli, &found, &code)) return code;
    const struct kth_user *user = users_find(&found, name);
    bool there = user != NULL;
    bool keeps_expiry = has_other_expiry(user, token);
    users_free(&found);
    if (there && cli_given(cli, "expires") && token->text[0] == '\0') {
        return cli_usage(cli,
                         "'%s' already exists, and --expires applies only to a new token; to "
                         "create one, use kathikon user token",
                         name);
    }
    bool wanted = !there && !anonymous && !cli_given(cli, "no-token");
    if (wanted && token->text[0] == '\0' && !token_generate(token)) return CLI_REFUSED;
    code = change(cli, name, rights, token);
    if (code == CLI_OK && keeps_expiry) warn_of_kept_expiry(name);
    return code;
}

static int set_run(struct cli *cli)
{
    char rights[RIGHTS_SIZE];
    struct given_token token;
    if (!token_begin(cli, &token) || !cli_excludes(cli, "no-token", "token-from") ||
        !cli_excludes(cli, "no-token", "expires") || !cli_excludes(cli, "no-token", "token-to") ||
        !permissions_parse(cli, rights) || !cli_connect(cli)) {
        return CLI_USAGE;
    }
    int code = set_user(cli, rights, &token);
    secret_wipe(&token, sizeof(token));
    return code;
}

const struct cli_command command_user_set = {
    "user set", "NAME RIGHT...",
    "create a user or replace a user's permissions\n"
    "Each RIGHT is a permission: one or more of monitor, operate, inspect, enqueue, claim and\n"
    "manage, followed by a queue, as in `enqueue,claim:mail`. `inspect:mail.*` covers all queues\n"
    "with that prefix. `monitor` shows statistics, but no jobs. `operate` can view, retry and\n"
    "cancel jobs, but hides their contents. `cluster` allows everything, and `none` nothing.\n\n"
    "A new user's access token is printed once. Clients read it from KATHIKON_TOKEN, or from the\n"
    "file in KATHIKON_TOKEN_FILE. The first user ends anonymous access, so give it `cluster`.\n",
    set_flags, set_run};

/* --- user token --- */

static const struct cli_flag token_flags_all[] = {TOKEN_FLAGS, CLI_FLAGS_END};

/* Adds the access token of --token-from to the user, and returns the exit code. */
static int add_given_token(struct cli *cli, const struct given_token *token)
{
    static struct user_pages found;
    int code = CLI_OK;
    if (!users_find_all(cli, &found, &code)) return code;
    bool keeps_expiry = has_other_expiry(users_find(&found, cli->argv[0]), token);
    users_free(&found);
    code = change(cli, cli->argv[0], NULL, token);
    if (code == CLI_OK && keeps_expiry) warn_of_kept_expiry(cli->argv[0]);
    return code;
}

static int user_token_run(struct cli *cli)
{
    struct given_token token;
    if (!token_begin(cli, &token) || !cli_connect(cli)) return CLI_USAGE;
    if (token.text[0] == '\0' && !token_generate(&token)) return CLI_REFUSED;
    int code =
        token.generated ? change(cli, cli->argv[0], NULL, &token) : add_given_token(cli, &token);
    secret_wipe(&token, sizeof(token));
    return code;
}

const struct cli_command command_user_token = {
    "user token", "NAME",
    "create and print another access token for a user\n"
    "A user can have up to four access tokens. To rotate a token, deploy the new one and then\n"
    "revoke the old one with `user revoke`.\n",
    token_flags_all, user_token_run};

/* --- user revoke, user delete --- */

/* Revokes the access token *@token_id, or deletes the user if @token_id is NULL. Returns the exit
 * code. */
static int remove_access(struct cli *cli, const uint32_t *token_id)
{
    static const struct given_token none = {.generated = false};
    const char *name = cli->argv[0];
    struct kth_member_list *members = NULL;
    if (!cli_connect(cli)) return CLI_USAGE;
    /* The members come first, because the caller may be about to remove its own access. */
    enum kth_status status = kth_cluster(cli->client, &members);
    if (status == KTH_OK) {
        status = token_id != NULL ? kth_user_revoke(cli->client, name, *token_id)
                                  : kth_user_delete(cli->client, name);
    }
    int code = status == KTH_OK
                   ? report(cli, name, token_id != NULL ? "token revoked" : "deleted", &none)
                   : cli_failed(cli, cli->command->name, status);
    if (status == KTH_OK) revocation_check(cli, members);
    kth_member_list_free(members);
    return code;
}

static int user_revoke_run(struct cli *cli)
{
    uint8_t id[4];
    struct slice text;
    if (!cli_read(cli)) return CLI_USAGE;
    text = slice_text(cli->argv[1]);
    if (text.size != 2 * sizeof(id) || !cursor_read_into(text, id)) {
        /* Do not echo the argument, because it could be the access token itself. */
        return cli_usage(cli,
                         "invalid token id: expected 8 hex digits, as listed by kathikon users");
    }
    uint32_t number = (uint32_t)id[0] << 24 | (uint32_t)id[1] << 16 | (uint32_t)id[2] << 8 | id[3];
    return remove_access(cli, &number);
}

const struct cli_command command_user_revoke = {"user revoke", "NAME TOKEN-ID",
                                                "revoke an access token and close its connections",
                                                NULL, user_revoke_run};

static int user_delete_run(struct cli *cli)
{
    if (!cli_read(cli)) return CLI_USAGE;
    int code = cli_confirm(cli, "this will delete the user '%.64s' and all of its access tokens",
                           cli->argv[0]);
    return code == CLI_OK ? remove_access(cli, NULL) : code;
}

const struct cli_command command_user_delete = {
    "user delete", "NAME", "delete a user and its access tokens", NULL, user_delete_run};

/* --- token --- */

/* Prints the SQS access key or the hash of the access token that this process would send. */
static int print_derived(const struct cli *cli, bool is_hash)
{
    struct credential credential;
    struct token token = {0};
    struct error err;
    char text[SECRET_ACCESS_KEY_SIZE];
    static_assert(sizeof(text) >= SECRET_HASH_TEXT_SIZE, "the hash must fit too");
    bool is_read =
        credential_init(&credential, &err) == KTH_OK && credential_get(&credential, &token, &err);
    bool has_text = is_read && (is_hash ? secret_hash_format(token_slice(&token), text)
                                        : secret_access_key(token_slice(&token), text));
    credential_release(&credential);
    token_wipe(&token);
    if (!is_read) return cli_usage(cli, "%s", err.text);
    if (!has_text) {
        return cli_usage(
            cli, "--%s needs a user's access token (kth_...) in KATHIKON_TOKEN or --token-file",
            is_hash ? "hash" : "access-key");
    }
    if (!cli->json) return puts(text) >= 0 ? CLI_OK : CLI_REFUSED;
    output_open();
    output_text(is_hash ? "hash" : "access_key", text);
    return output_close() ? CLI_OK : CLI_REFUSED;
}

static const struct cli_flag token_flags[] = {
    {"access-key", .help = "print the SQS access key of your current access token instead"},
    {"hash", .help = "print the hash of your current access token instead, for first_admin"},
    CLI_FLAGS_END};

static int token_run(struct cli *cli)
{
    struct given_token token;
    if (!cli_read(cli) || !cli_excludes(cli, "access-key", "hash")) return CLI_USAGE;
    if (cli_given(cli, "access-key")) return print_derived(cli, false);
    if (cli_given(cli, "hash")) return print_derived(cli, true);
    if (!token_generate(&token)) return CLI_REFUSED;
    int code = CLI_OK;
    token_file_restrict_stdout();
    if (cli->json) {
        output_open();
        output_text("token", token.text);
        code = output_close() ? CLI_OK : CLI_REFUSED;
    } else {
        (void)puts(token.text);
    }
    secret_wipe(&token, sizeof(token));
    return code;
}

const struct cli_command command_token = {
    "token", "",
    "generate an access token offline\n"
    "To assign the token to a user, run `kathikon user set NAME RIGHT... --token-from FILE`.\n",
    token_flags, token_run};
