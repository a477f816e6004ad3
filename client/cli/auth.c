/* auth.c - Selects the access token that this process and its child processes send to the
 * cluster. */
#include <stdlib.h>

#include "client/cli/global_settings.h"
#include "rpc/json/user_input.h"

/* NOLINTBEGIN(concurrency-mt-unsafe): the CLI is single-threaded */
/* Returns the access token in KATHIKON_TOKEN, or NULL if there is none. A value that starts with a
 * digit is a lease token and is ignored. */
static const char *user_token(void)
{
    const char *token = getenv("KATHIKON_TOKEN");
    struct slice plain = user_input_plain(slice_text(token == NULL ? "" : token));
    return plain.size > 0 && (plain.data[0] < '0' || plain.data[0] > '9') ? token : NULL;
}

/* The path is stored in KATHIKON_TOKEN_FILE, so that every client handle and every command started
 * by `kathikon work` uses the same file. */
bool cli_use_token_file(const char *path, bool wins)
{
    if (wins && user_token() != NULL) (void)unsetenv("KATHIKON_TOKEN");
    if (setenv("KATHIKON_TOKEN_FILE", path, wins ? 1 : 0) == 0) return true;
    cli_message("out of memory while setting KATHIKON_TOKEN_FILE");
    return false;
}

bool cli_export_user_token(void)
{
    const char *token = user_token();
    if (token == NULL || setenv("KATHIKON_USER_TOKEN", token, 1) == 0) return true;
    cli_message("out of memory while setting KATHIKON_USER_TOKEN");
    return false;
}
/* NOLINTEND(concurrency-mt-unsafe) */
