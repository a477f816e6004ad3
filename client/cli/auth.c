/* auth.c - whose token this process, and what it starts, shows to the cluster. */
#include <stdlib.h>

#include "client/cli/tool_start.h"

/* NOLINTBEGIN(concurrency-mt-unsafe): the tool has one thread */
/* NULL: there is none. That of a job's lease is a number. */
static const char *user_token(void)
{
    const char *token = getenv("KATHIKON_TOKEN");
    if (token == NULL || token[0] == '\0') return NULL;
    return token[0] < '0' || token[0] > '9' ? token : NULL;
}

/* By the environment, which all handles read, and the commands that `work` runs. */
bool tool_sign_in(const char *path, bool wins)
{
    if (wins && user_token() != NULL) (void)unsetenv("KATHIKON_TOKEN");
    if (setenv("KATHIKON_TOKEN_FILE", path, wins ? 1 : 0) == 0) return true;
    tool_message("no memory for the name of a file");
    return false;
}

bool tool_hand_on(void)
{
    const char *token = user_token();
    if (token == NULL || setenv("KATHIKON_USER_TOKEN", token, 1) == 0) return true;
    tool_message("no memory for the environment of commands");
    return false;
}
/* NOLINTEND(concurrency-mt-unsafe) */
