#include "users.h"

#include <stdio.h>
#include <string.h>

static const struct {
    const char *name;
    uint8_t verb;
} verbs[] = {
    {"inspect", COMMAND_VERB_INSPECT}, {"enqueue", COMMAND_VERB_ENQUEUE},
    {"claim", COMMAND_VERB_CLAIM},     {"manage", COMMAND_VERB_MANAGE},
    {"cluster", COMMAND_VERB_CLUSTER},
};

#define VERB_COUNT (sizeof verbs / sizeof verbs[0])

/* "enqueue,claim:mail.*" */
static void put_right(struct buffer *rights, const char *text)
{
    struct user_right right = {.verbs = 0};
    const char *colon = strchr(text, ':');
    const char *end = colon != NULL ? colon : text + strlen(text);
    if (colon != NULL) right.pattern = slice_text(colon + 1);
    while (text < end) {
        size_t size = strcspn(text, ",:");
        size_t i = 0;
        while (i < VERB_COUNT &&
               (strlen(verbs[i].name) != size || memcmp(verbs[i].name, text, size) != 0)) {
            i++;
        }
        if (i == VERB_COUNT) blame("'%.*s' is no verb", (int)size, text);
        right.verbs |= verbs[i].verb;
        text += size < (size_t)(end - text) ? size + 1 : size;
    }
    user_right_put(rights, &right);
}

static void hash_of(struct world *world, const char *token, uint8_t hash[KTH_TOKEN_HASH_BYTES])
{
    const struct kth_id *id = &world_name(world, token)->id;
    memcpy(hash, id->bytes, KTH_ID_BYTES);
    memcpy(hash + KTH_ID_BYTES, id->bytes, KTH_ID_BYTES);
}

void put_user(struct world *world, struct words *words)
{
    struct buffer rights;
    const char *token = words_take(words, "token");
    const char *expires = words_take(words, "expires");
    struct command_user_set set = {.name = slice_text(words_next(words, "the user"))};
    buffer_init(&rights, KTH_COMMAND_BYTES_MAX);
    if (words->count > 0 || token == NULL) set.what |= USER_SET_RIGHTS;
    if (!words_take_flag(words, "none")) {
        for (; words->count > 0; set.right_count++) {
            put_right(&rights, words_next(words, "the right"));
        }
    }
    if (token != NULL) {
        set.what |= USER_ADD_TOKEN;
        hash_of(world, token, set.hash);
        if (expires != NULL) set.expires_ms = world_time(world, expires);
    }
    set.rights = buffer_slice(&rights);
    command_encode_user_set(&world->commands, &set);
    buffer_release(&rights);
}

void put_delete_user(struct world *world, struct words *words)
{
    const struct command_user_delete delete = {.name = slice_text(words_next(words, "the user"))};
    command_encode_user_delete(&world->commands, &delete);
}

void put_revoke(struct world *world, struct words *words)
{
    uint8_t hash[KTH_TOKEN_HASH_BYTES];
    struct command_user_delete delete = {.what = USER_DELETE_TOKEN};
    delete.name = slice_text(words_next(words, "the user"));
    hash_of(world, words_next(words, "the token"), hash);
    delete.token = user_token_id(hash);
    command_encode_user_delete(&world->commands, &delete);
}

/* --- expectations --- */

static void show_rights(struct slice rights, char *to, size_t size)
{
    struct user_right right;
    size_t at = 0;
    to[0] = '\0';
    while (user_right_next(&rights, &right)) {
        const char *before = at == 0 ? "" : " ";
        for (size_t i = 0; i < VERB_COUNT; i++) {
            if ((right.verbs & verbs[i].verb) == 0) continue;
            at += (size_t)snprintf(to + at, size - at, "%s%s", before, verbs[i].name);
            before = ",";
        }
        if (right.pattern.size == 0) continue;
        at += (size_t)snprintf(to + at, size - at, ":%.*s", (int)right.pattern.size,
                               (const char *)right.pattern.data);
    }
}

/* Checks that @user has exactly the tokens in the comma-separated list @wanted, and that each
 * token resolves to @user. */
static void want_tokens(struct world *world, const struct user_row *user, const char *wanted)
{
    unsigned count = 0;
    while (*wanted != '\0') {
        char name[NAME_BYTES];
        uint8_t hash[KTH_TOKEN_HASH_BYTES];
        struct fsm_user found;
        size_t size = strcspn(wanted, ",");
        (void)snprintf(name, sizeof name, "%.*s", (int)size, wanted);
        hash_of(world, name, hash);
        if (!fsm_user_by_token(world->fsm, hash, &found)) blame("nobody has '%s'", name);
        if (!slice_equal(found.name, user->name)) blame("'%s' is another's", name);
        wanted += wanted[size] == ',' ? size + 1 : size;
        count++;
    }
    if (count != user->token_count) blame("there are %u tokens", user->token_count);
}

/* False: there is no such user. The row points into @answer. */
static bool ask_user(struct world *world, const char *name, struct buffer *answer,
                     struct user_row *row_out)
{
    struct buffer query;
    const struct query_page page = {.limit = KTH_PAGE_MAX};
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    command_encode_query_page(&query, QUERY_USERS, &page);
    struct result_header header = world_ask(world, &query, answer);
    buffer_release(&query);
    struct reader body;
    reader_init(&body, header.body);
    for (uint16_t left = read_u16(&body); left > 0; left--) {
        if (!user_row_next(&body, row_out)) blame("the row of a user is damaged");
        if (slice_equal(row_out->name, slice_text(name))) return true;
    }
    return false;
}

void expect_user(struct world *world, struct words *words)
{
    char shown[LINE_MAX_BYTES];
    struct buffer answer;
    struct user_row user;
    const char *rights = words_take(words, "rights");
    const char *tokens = words_take(words, "tokens");
    const char *name = words_next(words, "the user");
    bool gone = words_take_flag(words, "gone");
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    if (ask_user(world, name, &answer, &user) == gone) {
        blame("%s '%s'", gone ? "there is" : "there is no", name);
    }
    if (rights != NULL) {
        show_rights(user.rights, shown, sizeof shown);
        if (strcmp(rights, shown) != 0) blame("rights is '%s'", shown);
    }
    if (tokens != NULL) want_tokens(world, &user, tokens);
    words_end(words);
    buffer_release(&answer);
}
