/* user_table.h - The table of all users, indexed by slot and by access token, and sorted by
 * name.
 *
 * A record has a fixed size and stores the user's permissions and tokens inline. Not
 * thread-safe. */
#ifndef KTH_RAFT_FSM_USER_USER_TABLE_H
#define KTH_RAFT_FSM_USER_USER_TABLE_H

#include <stddef.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/name_order.h"
#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/containers/record_queue.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/word_hash.h"

#define USER_COST 4500u /* A user's contribution to the state size. */
/* The number of 8-byte words of struct user that the digest always includes. See
 * base/word_hash.h. */
#define USER_WORDS      553u
#define USER_RIGHT_SIZE (2u + KTH_PATTERN_MAX)

struct user_token {
    uint64_t created_ms;
    uint64_t expires_ms; /* 0 if the token never expires. */
    uint8_t hash[KTH_TOKEN_HASH_BYTES];
};

struct user {
    uint8_t name_size; /* 0 for an unused slot. */
    uint8_t right_count;
    uint8_t token_count;
    uint8_t zero;
    uint32_t rights_size;
    uint8_t name[KTH_USER_NAME_MAX];          /* Zero-padded, like the arrays below. */
    struct user_token tokens[KTH_TOKENS_MAX]; /* Oldest first. */
    /* The encoded permissions. See user_right_next(). */
    uint8_t rights[KTH_RIGHTS_MAX * USER_RIGHT_SIZE];
};

static_assert(OFFSET_AFTER(struct user, rights) == USER_WORDS * 8,
              "new fields must be added at the end");

struct user_table {
    struct pages records; /* struct user */
    struct name_order names;
    struct hash_index by_token;
    struct record_queue revoked; /* The hashes of revoked access tokens, oldest first. */
};

void user_table_init(struct user_table *table, struct cow *cow);

/* Frees the table. No snapshot may be open. */
void user_table_release(struct user_table *table);

/* Returns the slot of the user called @name, or SLOT_NONE. */
uint32_t user_table_find(const struct user_table *table, struct slice name);

/* Returns the slot of the user with this access token, or SLOT_NONE. Sets *@token_out to the
 * token's index in the user's record. */
uint32_t user_table_by_token(const struct user_table *table,
                             const uint8_t hash[KTH_TOKEN_HASH_BYTES], uint32_t *token_out);

/* Returns true if @hash is in the list of revoked access tokens. Scans the list, which is cheap
 * enough because only an administrator can add an access token. */
bool user_table_is_revoked(const struct user_table *table,
                           const uint8_t hash[KTH_TOKEN_HASH_BYTES]);

/* See fsm_token_hash(). */
const uint8_t *user_table_token_hash(const struct user_table *table, uint32_t id, uint32_t skip);

/* Returns the slot of the first user whose name sorts after @after, or SLOT_NONE. */
uint32_t user_table_after(const struct user_table *table, struct slice after);

/* Adds @user. No other user may have the same name or any of the same tokens. */
void user_table_add(struct user_table *table, const struct user *user);
void user_table_remove(struct user_table *table, uint32_t slot);

static inline const struct user *user_at(const struct user_table *table, uint32_t slot)
{
    return pages_at(&table->records, slot);
}

struct slice user_name(const struct user *user);
struct slice user_rights(const struct user *user);

/* user_token_find() returns the index of the token with @id, or USER_NO_TOKEN. */
#define USER_NO_TOKEN KTH_TOKENS_MAX
uint32_t user_token_find(const struct user *user, uint32_t id);

/* Both functions keep the unused part of the record zeroed. */
void user_set_rights(struct user *user, struct slice rights, uint8_t count);
void user_drop_token(struct user *user, uint32_t token);

/* Returns a hash of the user's replicated data. */
uint64_t user_hash(const struct user *user);

/* Returns the contribution of the revoked access token @hash to the digest. */
uint64_t revoked_token_hash(const uint8_t hash[KTH_TOKEN_HASH_BYTES]);

/* Validates the record on its own. Returns a static description of the first problem, or NULL. */
const char *user_invalid_reason(const struct user *user);

#endif
