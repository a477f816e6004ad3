#include "raft_fsm/user/user_table.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raft_fsm/command/types/user_commands.h"

void user_table_init(struct user_table *table, struct cow *cow)
{
    pages_init(&table->records, cow, sizeof(struct user));
    hash_index_init(&table->by_token);
    record_queue_init(&table->revoked, cow, KTH_TOKEN_HASH_BYTES);
    table->names = (struct name_order){.block = NULL};
}

void user_table_release(struct user_table *table)
{
    pages_release(&table->records);
    hash_index_release(&table->by_token);
    record_queue_release(&table->revoked);
    name_order_release(&table->names);
}

struct slice user_name(const struct user *user)
{
    return slice_of(user->name, user->name_size);
}

struct slice user_rights(const struct user *user)
{
    return slice_of(user->rights, user->rights_size);
}

/* --- Lookup by name --- */

static struct slice name_of(const void *context, uint32_t slot)
{
    return user_name(user_at(context, slot));
}

uint32_t user_table_find(const struct user_table *table, struct slice name)
{
    return name_order_find(&table->names, name, name_of, table);
}

uint32_t user_table_after(const struct user_table *table, struct slice after)
{
    struct name_place place = name_order_after(&table->names, after, name_of, table);
    return name_order_next(&table->names, &place);
}

/* --- Lookup by access token --- */

/* Returns the index key for an access token. The index uses only the upper 32 bits of the key, so
 * the access token's id is placed there. No user has two access tokens with the same id. */
static uint64_t index_key(const uint8_t hash[KTH_TOKEN_HASH_BYTES])
{
    return (uint64_t)user_token_id(hash) << 32;
}

/* Compares two hashes in constant time. */
static bool hashes_equal(const uint8_t *a, const uint8_t *b)
{
    uint8_t difference = 0;
    for (uint32_t i = 0; i < KTH_TOKEN_HASH_BYTES; i++) {
        difference |= a[i] ^ b[i];
    }
    return difference == 0;
}

uint32_t user_table_by_token(const struct user_table *table,
                             const uint8_t hash[KTH_TOKEN_HASH_BYTES], uint32_t *token_out)
{
    struct hash_probe probe;
    uint32_t slot = hash_index_first(&table->by_token, index_key(hash), &probe);
    for (; slot != SLOT_NONE; slot = hash_index_next(&table->by_token, &probe)) {
        const struct user *user = user_at(table, slot);
        for (uint32_t i = 0; i < user->token_count; i++) {
            if (!hashes_equal(user->tokens[i].hash, hash)) continue;
            *token_out = i;
            return slot;
        }
    }
    return SLOT_NONE;
}

bool user_table_is_revoked(const struct user_table *table, const uint8_t hash[KTH_TOKEN_HASH_BYTES])
{
    for (uint32_t i = 0; i < table->revoked.count; i++) {
        const uint8_t *revoked = record_queue_nth(&table->revoked, i);
        if (memcmp(revoked, hash, KTH_TOKEN_HASH_BYTES) == 0) return true;
    }
    return false;
}

const uint8_t *user_table_token_hash(const struct user_table *table, uint32_t id, uint32_t skip)
{
    struct hash_probe probe;
    uint32_t slot = hash_index_first(&table->by_token, (uint64_t)id << 32, &probe);
    for (; slot != SLOT_NONE; slot = hash_index_next(&table->by_token, &probe)) {
        const struct user *user = user_at(table, slot);
        uint32_t token = user_token_find(user, id);
        if (token != USER_NO_TOKEN && skip-- == 0) return user->tokens[token].hash;
    }
    return NULL;
}

/* --- Changes --- */

void user_table_add(struct user_table *table, const struct user *user)
{
    KTH_ASSERT(user->name_size != 0);
    KTH_ASSERT(table->records.used < KTH_USERS_MAX);
    uint32_t slot = pages_take_slot(&table->records);
    struct user *record = pages_edit(&table->records, slot);
    *record = *user;
    name_order_insert(&table->names, slot, name_of, table);
    for (uint32_t i = 0; i < user->token_count; i++) {
        hash_index_insert(&table->by_token, index_key(user->tokens[i].hash), slot);
    }
}

void user_table_remove(struct user_table *table, uint32_t slot)
{
    const struct user *user = user_at(table, slot);
    name_order_remove(&table->names, slot, name_of, table);
    for (uint32_t i = 0; i < user->token_count; i++) {
        hash_index_remove(&table->by_token, index_key(user->tokens[i].hash), slot);
    }
    pages_free_slot(&table->records, slot);
}

uint32_t user_token_find(const struct user *user, uint32_t id)
{
    for (uint32_t i = 0; i < user->token_count; i++) {
        if (user_token_id(user->tokens[i].hash) == id) return i;
    }
    return USER_NO_TOKEN;
}

void user_set_rights(struct user *user, struct slice rights, uint8_t count)
{
    KTH_ASSERT(rights.size <= sizeof(user->rights));
    memset(user->rights, 0, sizeof(user->rights));
    if (rights.size > 0) memcpy(user->rights, rights.data, rights.size);
    user->rights_size = (uint32_t)rights.size;
    user->right_count = count;
}

void user_drop_token(struct user *user, uint32_t token)
{
    KTH_ASSERT(token < user->token_count);
    user->token_count--;
    memmove(&user->tokens[token], &user->tokens[token + 1],
            (user->token_count - token) * sizeof(user->tokens[0]));
    user->tokens[user->token_count] = (struct user_token){.created_ms = 0};
}

/* --- Hashing and validation --- */

uint64_t user_hash(const struct user *user)
{
    return word_hash_added(XXH3_64bits(user, USER_WORDS * 8), user, USER_WORDS * 8, sizeof(*user));
}

uint64_t revoked_token_hash(const uint8_t hash[KTH_TOKEN_HASH_BYTES])
{
    return XXH3_64bits(hash, KTH_TOKEN_HASH_BYTES);
}

static bool is_zero(const void *bytes, size_t size)
{
    const uint8_t *at = bytes;
    for (size_t i = 0; i < size; i++) {
        if (at[i] != 0) return false;
    }
    return true;
}

const char *user_invalid_reason(const struct user *user)
{
    if (user->name_size > KTH_USER_NAME_MAX || !user_name_is_valid(user_name(user))) {
        return "a user has an invalid name";
    }
    if (user->rights_size > sizeof(user->rights) ||
        user_rights_error(user_rights(user), user->right_count) != NULL) {
        return "a user has invalid permissions";
    }
    if (user->token_count > KTH_TOKENS_MAX) return "a user has too many tokens";
    if (user->token_count > 0 && slice_equal(user_name(user), slice_text(USER_ANONYMOUS))) {
        return "anonymous has a token";
    }
    for (uint32_t i = 0; i < user->token_count; i++) {
        const struct user_token *token = &user->tokens[i];
        uint32_t id = user_token_id(token->hash);
        if (id == 0 || token->created_ms > KTH_TIME_MS_MAX || token->expires_ms > KTH_TIME_MS_MAX) {
            return "a user has an invalid access token";
        }
        for (uint32_t j = 0; j < i; j++) {
            if (user_token_id(user->tokens[j].hash) == id) return "two tokens have the same id";
        }
    }
    bool clean =
        is_zero(user->name + user->name_size, KTH_USER_NAME_MAX - user->name_size) &&
        is_zero(&user->tokens[user->token_count],
                (KTH_TOKENS_MAX - user->token_count) * sizeof(user->tokens[0])) &&
        is_zero(user->rights + user->rights_size, sizeof(user->rights) - user->rights_size) &&
        user->zero == 0;
    return clean ? NULL : "a user record has nonzero padding";
}
