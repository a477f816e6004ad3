/* user_commands.h - who may do what; part of command.h.
 *
 * From feature level 2 on. The state machine keeps users, their rights and the hashes of their tokens; whoever
 * answers a request asks it, and decides before a command enters the log. Without a record called "anonymous"
 * everybody may do everything.
 * Decoders check every length and bound; slices point into the input. No I/O, any thread. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_USER_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_USER_COMMANDS_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"

/* Whoever shows no token. It has none, is always there, and can be set but not deleted. */
#define USER_ANONYMOUS "anonymous"

/* Some verbs, and the queues or schedules that they hold for: a name, or the beginning of names with a * behind
 * it. CLUSTER stands alone, and has an empty pattern. In bytes: {u8 verbs, u8 pattern bytes, pattern}. */
struct user_right {
    uint8_t verbs; /* COMMAND_VERB_INSPECT to COMMAND_VERB_CLUSTER */
    struct slice pattern;
};

/* Takes the first right off @rights; false: there is no whole one. */
bool user_right_next(struct slice *rights, struct user_right *right_out);
void user_right_put(struct buffer *rights, const struct user_right *right);

bool user_pattern_is_valid(struct slice pattern);

/* Why @rights are not @count sound ones; NULL: they are. */
const char *user_rights_error(struct slice rights, uint8_t count);

/* 1 to KTH_USER_NAME_MAX bytes of [A-Za-z0-9._-] that do not begin with "node-". */
bool user_name_is_valid(struct slice name);

/* What a token is called in lists and logs, as %08x: the first four bytes of its hash. Never 0. */
uint32_t user_token_id(const uint8_t hash[KTH_TOKEN_HASH_BYTES]);

enum { USER_SET_RIGHTS = 1, USER_ADD_TOKEN = 2 };

/* COMMAND_USER_SET: makes the user, or changes it, or gives it a token; all of it or nothing. The same again changes
 * nothing, whatever the token's end. */
struct command_user_set {
    uint8_t what;        /* USER_SET_RIGHTS, USER_ADD_TOKEN or both; only the first makes a user */
    uint8_t right_count; /* these replace all that the user had */
    struct slice name;
    struct slice rights;                /* empty without USER_SET_RIGHTS */
    uint64_t expires_ms;                /* of the token; 0: never */
    uint8_t hash[KTH_TOKEN_HASH_BYTES]; /* zero without USER_ADD_TOKEN */
};

enum user_delete_what { USER_DELETE_USER = 0, USER_DELETE_TOKEN = 1 };

/* COMMAND_USER_DELETE. The result has no body. */
struct command_user_delete {
    uint8_t what;
    uint32_t token; /* its id; 0 for the user */
    struct slice name;
};
#define FIELDS_command_user_delete(F) F(u8, what), F(u32, token), F(slice16, name)

void command_encode_user_set(struct buffer *to, const struct command_user_set *set);

/* The result of USER_SET: u8. */
enum user_set_outcome { USER_SAME = 0, USER_CREATED = 1, USER_CHANGED = 2 };

enum kth_status user_set_result_decode(struct slice body, uint8_t *outcome_out);

/* QUERY_USERS asks for a page, by name: command_encode_query_page(). Who may not everything sees only himself.
 * Its result: u16 count, that many rows, slice16 cursor (empty: no more). */
struct user_token_row {
    uint32_t id;
    uint64_t created_ms;
    uint64_t expires_ms; /* 0: never */
};

struct user_row {
    struct slice name;
    uint8_t right_count;
    uint8_t token_count;
    struct slice rights; /* see user_right_next() */
    struct user_token_row tokens[KTH_TOKENS_MAX];
};

void user_row_encode(struct buffer *to, const struct user_row *row);

/* Takes the next row off @body, of which the count was read. False: it is not sound. */
bool user_row_next(struct reader *body, struct user_row *row_out);

#endif
