/* user_pages.h - all users of the cluster, from as many pages as it takes, and how they are shown. */
#ifndef KTH_CLIENT_CLI_USERS_USER_PAGES_H
#define KTH_CLIENT_CLI_USERS_USER_PAGES_H

#include <kathikon/users.h>

#include "client/cli/tool.h"

#define USERS_PAGE      1000u
#define USERS_PAGES_MAX 8u /* there are at most 4096 users */
#define USERS_ANONYMOUS "anonymous"

/* Too large for the stack. */
struct user_pages {
    size_t count;
    const struct kth_user *users[USERS_PAGE * USERS_PAGES_MAX];
    struct kth_user_list *pages[USERS_PAGES_MAX]; /* hold them */
    size_t page_count;
};

/* Asks the cluster. Who may not everything finds himself alone. False: it said why not, and *@code_out is the exit
 * code; else users_free() is needed. */
bool users_find_all(struct tool *tool, struct user_pages *found_out, int *code_out);
void users_free(struct user_pages *found);

/* The user of that name; NULL: there is none. */
const struct kth_user *users_find(const struct user_pages *found, const char *name);

bool user_may_all(const struct kth_user *user);

/* Says why @what failed, and what raises the feature level, if that is it. Returns the exit code. */
int users_failed(const struct tool *tool, const char *what, enum kth_status status);

#endif
