/* users.h - Administration of users, permissions and access tokens.
 *
 * Permissions (`rights` in this API) are written as a space-separated string, such as
 * "enqueue,claim:mail.* inspect:*". Each permission consists of one or more verbs (inspect,
 * enqueue, claim, manage), a colon, and a queue name. A trailing * matches every queue with that
 * prefix. "cluster" allows everything, and "none" allows nothing. A client without an access token
 * acts as the "anonymous" user, which has full access until the first user is created.
 *
 * The verb monitor shows queues and statistics, but no jobs. The verb operate allows retrying and
 * cancelling jobs. It hides their contents, so the functions that return jobs still need inspect.
 *
 * In addition to the codes in kathikon.h, these calls return KTH_ERR_REFUSED if the caller lacks
 * the "cluster" permission. Since 0.2.0. */
#ifndef KATHIKON_USERS_H
#define KATHIKON_USERS_H

#include <kathikon/kathikon.h>

#ifdef __cplusplus
extern "C" {
#endif

#define KTH_USER_TOKENS 4

/* Describes an access token. The secret is not included, because only its owner has it. */
struct kth_user_token {
    uint32_t id; /* Shown as 8 hex digits in lists and logs. */
    uint64_t created_at_ms;
    uint64_t expires_at_ms; /* 0: never. */
};

struct kth_user {
    const char *name;
    const char *rights; /* The user's permissions, or "none". */
    uint32_t token_count;
    struct kth_user_token tokens[KTH_USER_TOKENS];
};

struct kth_user_list {
    size_t count;
    struct kth_user *users; /* Sorted by name. */
    char *cursor;           /* Cursor for the next page. NULL on the last page. */
};

/* Lists one page of users. @cursor is NULL or the previous page's cursor. A caller without the
 * "cluster" permission sees only its own user. */
KTH_API KTH_MUST enum kth_status kth_users(struct kth_client *client, uint32_t limit,
                                           const char *cursor, struct kth_user_list **list_out);
KTH_API void kth_user_list_free(struct kth_user_list *list);

#define KTH_TOKEN_SIZE 69 /* Includes the terminating NUL. */

/* Generates a random access token: "kth_" followed by 64 hex digits. The token is not valid until
 * kth_user_set() assigns it to a user. Only its hash is sent in that call. Returns KTH_ERR_IO if
 * the system cannot provide random bytes. */
KTH_API KTH_MUST enum kth_status kth_token_new(char token_out[KTH_TOKEN_SIZE]);

struct kth_user_change {
    size_t size;            /* Set by kth_user_change_init(). */
    const char *rights;     /* Replaces all of the user's permissions. NULL: unchanged. */
    const char *token;      /* An access token to add. NULL: none. */
    uint64_t expires_at_ms; /* When that token expires. 0: never. */
};

KTH_API void kth_user_change_init(struct kth_user_change *change);

/* The effect of kth_user_set(). */
enum kth_user_outcome {
    KTH_USER_SAME = 0, /* Nothing changed. */
    KTH_USER_CREATED = 1,
    KTH_USER_CHANGED = 2
};

/* Creates or updates the user @name. The call is idempotent. Changing the permissions closes the
 * user's open connections. Sets *@outcome_out to an enum kth_user_outcome, unless @outcome_out is
 * NULL.
 *
 * Returns KTH_ERR_NOT_FOUND if the user does not exist and no permissions were given. Returns
 * KTH_ERR_LIMIT if the user already has four tokens or there are already 4096 users. Returns
 * KTH_ERR_CONFLICT if the token belongs to another user. */
KTH_API KTH_MUST enum kth_status kth_user_set(struct kth_client *client, const char *name,
                                              const struct kth_user_change *change,
                                              int *outcome_out);

/* kth_user_delete() deletes a user, and kth_user_revoke() revokes one of a user's access tokens.
 * The cluster closes the connections that authenticated as that user or with that token. Both
 * functions return KTH_ERR_NOT_FOUND if the user or token does not exist. */
KTH_API KTH_MUST enum kth_status kth_user_delete(struct kth_client *client, const char *name);
KTH_API KTH_MUST enum kth_status kth_user_revoke(struct kth_client *client, const char *name,
                                                 uint32_t token);

#ifdef __cplusplus
}
#endif

#endif
