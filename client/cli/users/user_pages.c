#include "client/cli/users/user_pages.h"

#include <string.h>

void users_free(struct user_pages *found)
{
    for (size_t i = 0; i < found->page_count; i++) {
        kth_user_list_free(found->pages[i]);
    }
    found->page_count = 0;
}

bool users_find_all(struct cli *cli, struct user_pages *found_out, int *code_out)
{
    const char *cursor = NULL;
    found_out->count = found_out->page_count = 0;
    do {
        struct kth_user_list *page = NULL;
        enum kth_status status = kth_users(cli->client, USERS_PAGE, cursor, &page);
        if (status != KTH_OK) {
            *code_out = cli_failed(cli, cli->command->name, status);
            users_free(found_out);
            return false;
        }
        found_out->pages[found_out->page_count++] = page;
        for (size_t i = 0; i < page->count && i < USERS_PAGE; i++) {
            found_out->users[found_out->count++] = &page->users[i];
        }
        cursor = page->cursor;
    } while (cursor != NULL && found_out->page_count < USERS_PAGES_MAX);
    return true;
}

const struct kth_user *users_find(const struct user_pages *found, const char *name)
{
    for (size_t i = 0; i < found->count; i++) {
        if (strcmp(found->users[i]->name, name) == 0) return found->users[i];
    }
    return NULL;
}

/* The `cluster` permission can appear anywhere in the user's list of permissions. */
bool user_has_full_access(const struct kth_user *user)
{
    static const char all[] = "cluster";
    const char *at = strstr(user->rights, all);
    while (at != NULL) {
        bool begins = at == user->rights || at[-1] == ' ';
        const char *end = at + strlen(all);
        if (begins && (*end == '\0' || *end == ' ')) return true;
        at = strstr(end, all);
    }
    return false;
}
