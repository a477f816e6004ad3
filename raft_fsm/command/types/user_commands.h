/* user_commands.h - Commands and queries for users, permissions and access tokens. Included by
 * command.h.
 *
 * Users require feature level 2. The state machine stores users, their permissions ("rights") and
 * the hashes of their access tokens, but does not enforce permissions. The node that handles a
 * request authorizes it before the command enters the log. Until the first user is stored, the
 * user "anonymous" has all permissions. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_USER_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_USER_COMMANDS_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"

/* The user for clients that send no access token. This user always exists and has no access tokens.
 * An administrator can change this user's permissions but cannot delete the user. */
#define USER_ANONYMOUS "anonymous"

/* A permission grants verbs on the queues or schedules that match a pattern. The pattern is an
 * exact name, or a prefix followed by *. COMMAND_VERB_CLUSTER cannot be combined with other verbs
 * and takes an empty pattern. Encoded as {u8 verbs, u8 pattern size, pattern}. */
struct user_right {
    uint8_t verbs; /* Bits from COMMAND_VERB_INSPECT to COMMAND_VERB_OPERATE. */
    struct slice pattern;
};

/* Decodes the first permission in @rights and advances @rights. Returns false if no complete
 * permission remains. */
bool user_right_next(struct slice *rights, struct user_right *right_out);
void user_right_put(struct buffer *rights, const struct user_right *right);

/* The versions of USER_SET and QUERY_USERS that added a verb. */
#define USER_VERSION_MONITOR 2u
#define USER_VERSION_OPERATE 3u

/* Returns the verbs that were added after @version. */
uint8_t user_verbs_after(uint8_t version);

/* Returns the first version that has all verbs of @rights. Implied verbs do not count. */
uint8_t user_rights_version(struct slice rights);

bool user_pattern_is_valid(struct slice pattern);

/* Returns NULL if @rights encodes exactly @count valid permissions, and an error message
 * otherwise. */
const char *user_rights_error(struct slice rights, uint8_t count);

/* Returns true if @name consists of 1 to KTH_USER_NAME_MAX characters from [A-Za-z0-9._-] and does
 * not start with "node-". */
bool user_name_is_valid(struct slice name);

/* Returns the id of an access token, which is the first four bytes of its hash. Lists and logs
 * print the id as %08x. A valid access token never has the id 0. */
uint32_t user_token_id(const uint8_t hash[KTH_TOKEN_HASH_BYTES]);

enum { USER_SET_RIGHTS = 1, USER_ADD_TOKEN = 2 };

/* COMMAND_USER_SET atomically creates or updates a user, adds an access token, or does both.
 * Repeating the command has no effect, even with a different expiry time for the access token. */
struct command_user_set {
    /* USER_SET_RIGHTS, USER_ADD_TOKEN or both. Only USER_SET_RIGHTS can create a user. */
    uint8_t what;
    /* The number of permissions in `rights`, which replace all of the user's existing
     * permissions. */
    uint8_t right_count;
    struct slice name;
    struct slice rights;                /* Empty without USER_SET_RIGHTS. */
    uint64_t expires_ms;                /* When the access token expires, or 0 for never. */
    uint8_t hash[KTH_TOKEN_HASH_BYTES]; /* Zero without USER_ADD_TOKEN. */
    /* The command neither grants nor removes user_verbs_after() this version. 0 selects version 1. */
    uint8_t version;
};

enum user_delete_what { USER_DELETE_USER = 0, USER_DELETE_TOKEN = 1 };

/* COMMAND_USER_DELETE deletes a user or revokes an access token. The result has no body. */
struct command_user_delete {
    uint8_t what;
    uint32_t token; /* The id of the access token, or 0 to delete the user. */
    struct slice name;
};
#define FIELDS_command_user_delete(F) F(u8, what), F(u32, token), F(slice16, name)

void command_encode_user_set(struct buffer *to, const struct command_user_set *set);

/* The result of USER_SET, encoded as a u8. */
enum user_set_outcome { USER_SAME = 0, USER_CREATED = 1, USER_CHANGED = 2 };

enum kth_status user_set_result_decode(struct slice body, uint8_t *outcome_out);

/* QUERY_USERS returns a page of users, sorted by name. Encode it with command_encode_query_page().
 * Users without the cluster permission see only themselves. The result is a u16 count, the user
 * rows and a slice16 cursor that is empty on the last page. */
struct user_token_row {
    uint32_t id;
    uint64_t created_ms;
    uint64_t expires_ms; /* 0 means never. */
};

struct user_row {
    struct slice name;
    uint8_t right_count;
    uint8_t token_count;
    struct slice rights; /* Decode with user_right_next(). */
    struct user_token_row tokens[KTH_TOKENS_MAX];
};

void user_row_encode(struct buffer *to, const struct user_row *row);

/* Decodes the next row from @body, after the caller has read the count. Returns false if the row is
 * malformed. */
bool user_row_next(struct reader *body, struct user_row *row_out);

#endif
