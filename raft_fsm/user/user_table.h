/* user_table.h - all users: by slot, in the order of their names, and by their tokens.
 *
 * A record has a fixed size, so that no right and no token lies elsewhere. One thread. */
#ifndef KTH_RAFT_FSM_USER_USER_TABLE_H
#define KTH_RAFT_FSM_USER_USER_TABLE_H

#include <stddef.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/name_order.h"
#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/word_hash.h"

#define USER_COST       4500u /* bytes that a user counts for in the size of the state */
#define USER_WORDS      553u  /* see base/word_hash.h */
#define USER_RIGHT_SIZE (2u + KTH_PATTERN_MAX)

struct user_token {
    uint64_t created_ms;
    uint64_t expires_ms; /* 0: never */
    uint8_t hash[KTH_TOKEN_HASH_BYTES];
};

struct user {
    uint8_t name_size; /* 0: the slot is not in use */
    uint8_t right_count;
    uint8_t token_count;
    uint8_t zero;
    uint32_t rights_size;
    uint8_t name[KTH_USER_NAME_MAX];          /* zeroed behind its end, as all that follows */
    struct user_token tokens[KTH_TOKENS_MAX]; /* the oldest first */
    uint8_t rights[KTH_RIGHTS_MAX * USER_RIGHT_SIZE]; /* see user_right_next() */
};

_Static_assert(OFFSET_AFTER(struct user, rights) == USER_WORDS * 8, "a new field goes to the end");

struct user_table {
    struct pages records; /* struct user */
    struct name_order names;
    struct hash_index by_token;
};

void user_table_init(struct user_table *table, struct cow *cow);

/* Requires: no snapshot is open. */
void user_table_release(struct user_table *table);

/* The slot of the user called @name; SLOT_NONE: there is none. */
uint32_t user_table_find(const struct user_table *table, struct slice name);

/* The slot of the user that has the token, and which of its tokens it is; SLOT_NONE: nobody has it. */
uint32_t user_table_by_token(const struct user_table *table,
                             const uint8_t hash[KTH_TOKEN_HASH_BYTES], uint32_t *token_out);

/* The first one after @after in the order of names; SLOT_NONE: the end. */
uint32_t user_table_after(const struct user_table *table, struct slice after);

/* Requires: no other has its name, or one of its tokens. */
void user_table_add(struct user_table *table, const struct user *user);
void user_table_remove(struct user_table *table, uint32_t slot);

static inline const struct user *user_at(const struct user_table *table, uint32_t slot)
{
    return pages_at(&table->records, slot);
}

struct slice user_name(const struct user *user);
struct slice user_rights(const struct user *user);

/* Which of its tokens has that id. */
#define USER_NO_TOKEN KTH_TOKENS_MAX
uint32_t user_token_find(const struct user *user, uint32_t id);

/* These two keep what is behind the end zeroed. */
void user_set_rights(struct user *user, struct slice rights, uint8_t count);
void user_drop_token(struct user *user, uint32_t token);

/* A hash of all that is true about the user. */
uint64_t user_hash(const struct user *user);

/* What is wrong with the fields by themselves, as fixed text; NULL: nothing. */
const char *user_invalid_reason(const struct user *user);

#endif
