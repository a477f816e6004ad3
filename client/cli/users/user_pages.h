/* user_pages.h - Fetches the complete user list, page by page. */
#ifndef KTH_CLIENT_CLI_USERS_USER_PAGES_H
#define KTH_CLIENT_CLI_USERS_USER_PAGES_H

#include <kathikon/users.h>

#include "client/cli/cli.h"

#define USERS_PAGE      1000u
#define USERS_PAGES_MAX 8u /* A cluster has at most 4096 users. */
#define USERS_ANONYMOUS "anonymous"

/* Too large for the stack. */
struct user_pages {
    size_t count;
    const struct kth_user *users[USERS_PAGE * USERS_PAGES_MAX];
    struct kth_user_list *pages[USERS_PAGES_MAX]; /* The pages, which own the users. */
    size_t page_count;
};

/* Fetches all visible users. A caller without the `cluster` permission sees only its own user.
 * After success, call users_free(). On failure, prints an error, stores the exit code in *@code_out
 * and returns false. */
bool users_find_all(struct cli *cli, struct user_pages *found_out, int *code_out);
void users_free(struct user_pages *found);

/* Returns the user called @name, or NULL if there is none. */
const struct kth_user *users_find(const struct user_pages *found, const char *name);

bool user_has_full_access(const struct kth_user *user);

#endif
