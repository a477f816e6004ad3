/* cmd_users.c - `kathikon users` and `kathikon whoami`: shows users and their permissions. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "client/cli/users/user_pages.h"
#include "client/lib/core/client.h"
#include "rpc/net/secret.h"

/* --- Shared output --- */

static void put_rights(const char *rights)
{
    output_array("rights");
    while (strcmp(rights, "none") != 0 && rights[0] != '\0') {
        char right[256];
        size_t size = strcspn(rights, " ");
        (void)snprintf(right, sizeof(right), "%.*s", (int)size, rights);
        output_text(NULL, right);
        rights += size;
        rights += strspn(rights, " ");
    }
    output_array_end();
}

static void put_token(const char *key, const struct kth_user_token *token)
{
    char id[12];
    (void)snprintf(id, sizeof(id), "%08" PRIx32, token->id);
    output_object(key);
    output_text("id", id);
    output_number("created_at_ms", token->created_at_ms);
    output_known("expires_at_ms", token->expires_at_ms != 0, token->expires_at_ms);
    output_object_end();
}

static const char columns[] = "!USER,RIGHTS,!TOKEN,!EXPIRES";

/* Adds a table row for one of a user's access tokens. @token is NULL if the user has none. */
static void add_line(struct table *table, const char *name, const char *rights,
                     enum output_color color, const struct kth_user_token *token)
{
    table_cell(table, "%s", name);
    table_cell(table, "%s", rights);
    table_color(table, color);
    if (token == NULL) {
        table_cell(table, "-");
        table_cell(table, "-");
        return;
    }
    table_cell(table, "%08" PRIx32, token->id);
    if (token->expires_at_ms == 0) {
        table_cell(table, "never");
    } else {
        table_time(table, token->expires_at_ms);
    }
}

/* --- users --- */

static void add_user(struct table *table, const struct kth_user *user)
{
    bool open = strcmp(user->name, USERS_ANONYMOUS) == 0 && user_has_full_access(user);
    add_line(table, user->name, user->rights, open ? COLOR_RED : COLOR_NONE,
             user->token_count == 0 ? NULL : &user->tokens[0]);
    for (uint32_t i = 1; i < user->token_count; i++) {
        add_line(table, "", "", COLOR_NONE, &user->tokens[i]);
    }
}

/* Prints the users, with the anonymous user first, and returns the exit code. */
static int print_table(const struct user_pages *found)
{
    struct table table;
    const struct kth_user *anonymous = users_find(found, USERS_ANONYMOUS);
    table_init(&table, columns);
    if (anonymous != NULL) add_user(&table, anonymous);
    for (size_t i = 0; i < found->count; i++) {
        if (found->users[i] != anonymous) add_user(&table, found->users[i]);
    }
    table_print(&table);
    return CLI_OK;
}

static int print_json(const struct user_pages *found)
{
    output_open();
    output_array("users");
    for (size_t i = 0; i < found->count; i++) {
        const struct kth_user *user = found->users[i];
        output_object(NULL);
        output_text("name", user->name);
        put_rights(user->rights);
        output_array("tokens");
        for (uint32_t k = 0; k < user->token_count; k++) {
            put_token(NULL, &user->tokens[k]);
        }
        output_array_end();
        output_object_end();
    }
    output_array_end();
    return output_close() ? CLI_OK : CLI_REFUSED;
}

static int users_run(struct cli *cli)
{
    static struct user_pages found;
    int code = CLI_OK;
    if (!cli_begin(cli)) return CLI_USAGE;
    if (!users_find_all(cli, &found, &code)) return code;
    code = cli->json ? print_json(&found) : print_table(&found);
    users_free(&found);
    return code;
}

const struct cli_command command_users = {
    "users", "",
    "list users with their permissions and access tokens\n"
    "Clients without an access token act as the user `anonymous`. Without the `cluster`\n"
    "permission, you see only your own user.\n",
    NULL, users_run};

/* --- whoami --- */

/* The identity that `whoami` prints. The cluster never reports the caller's identity, so the CLI
 * infers it from the caller's credentials and the user list. A caller without the `cluster`
 * permission sees only its own user in that list. */
struct self {
    /* The user name. NULL if the caller uses a local admin token, or a client certificate whose
     * user is unknown. */
    const char *name;
    const char *instead;
    const char *rights;
    const struct kth_user_token *token;
};

static void find_token(const struct user_pages *found, uint32_t id, struct self *self)
{
    for (size_t i = 0; i < found->count; i++) {
        const struct kth_user *user = found->users[i];
        for (uint32_t k = 0; k < user->token_count; k++) {
            if (user->tokens[k].id != id) continue;
            *self = (struct self){user->name, NULL, user->rights, &user->tokens[k]};
        }
    }
}

static bool is_local_admin_token(struct slice token)
{
    size_t size = strlen(SECRET_PASS_PREFIX) + SECRET_DIGITS;
    return token.size == size && secret_is(SECRET_PASS_PREFIX, token);
}

static struct self find_self(const struct user_pages *found, struct slice token)
{
    struct self self = {.name = NULL};
    uint8_t hash[SECRET_HASH_BYTES];
    if (is_local_admin_token(token)) {
        return (struct self){.instead = "(a node)", .rights = "cluster"};
    }
    if (secret_hash(token, hash)) find_token(found, user_token_id(hash), &self);
    if (self.name != NULL) return self;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the CLI is single-threaded */
    bool certified = getenv("KATHIKON_TLS_CERT") != NULL;
    const struct kth_user *user = certified ? NULL : users_find(found, USERS_ANONYMOUS);
    if (found->count == 1) user = found->users[0];
    if (user != NULL) return (struct self){user->name, NULL, user->rights, NULL};
    return (struct self){.instead = "(a certificate)", .rights = "cluster"};
}

static int print_self(const struct cli *cli, const struct self *self)
{
    struct table table;
    if (cli->json) {
        output_open();
        output_text("name", self->name);
        put_rights(self->rights);
        if (self->token == NULL) {
            output_text("token", NULL);
        } else {
            put_token("token", self->token);
        }
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    table_init(&table, columns);
    add_line(&table, self->name == NULL ? self->instead : self->name, self->rights, COLOR_NONE,
             self->token);
    table_print(&table);
    return CLI_OK;
}

static int whoami_run(struct cli *cli)
{
    static struct user_pages found;
    struct token token = {0};
    struct error err;
    int code = CLI_OK;
    if (!cli_begin(cli)) return CLI_USAGE;
    if (!users_find_all(cli, &found, &code)) return code;
    /* Ignore a read error, because the same credential has just been accepted. */
    (void)credential_get(&cli->client->credential, &token, &err);
    struct self self = find_self(&found, token_slice(&token));
    token_wipe(&token);
    code = print_self(cli, &self);
    users_free(&found);
    return code;
}

const struct cli_command command_whoami = {
    "whoami", "", "show the current user and its permissions", NULL, whoami_run};
