/* commands_user.c - Generates random user commands from a few names and tokens, so that they
 * collide. */
#include "tests/model/commands.h"

static uint64_t below(struct commands *commands, uint64_t bound)
{
    return prng_below(&commands->prng, bound);
}

static struct slice some_name(struct commands *commands)
{
    static const char *const names[] = {"mailer", "anonymous", "a.b-c", "node-1", "zoe"};
    if (below(commands, 3) > 0) return slice_text("ci"); /* so that one has many tokens */
    return slice_text(names[below(commands, sizeof names / sizeof names[0])]);
}

/* Two of them have the same id. */
static void some_hash(struct commands *commands, uint8_t hash[KTH_TOKEN_HASH_BYTES])
{
    uint8_t number = (uint8_t)(1 + below(commands, 24));
    memset(hash, number, KTH_TOKEN_HASH_BYTES);
    if (number == 1) memset(hash, 2, 4);
}

static void put_rights(struct commands *commands, struct buffer *rights, uint8_t *count_out)
{
    static const char *const patterns[] = {"*", "a", "default", "mail.*", "ma*il"};
    *count_out = (uint8_t)below(commands, 4);
    for (uint8_t i = 0; i < *count_out; i++) {
        struct user_right right = {.verbs = COMMAND_VERB_CLUSTER};
        if (!prng_percent(&commands->prng, 20)) {
            uint64_t known = prng_percent(&commands->prng, 2) ? 5 : 4;
            right.verbs = (uint8_t)(1 + below(commands, 15));
            right.pattern = slice_text(patterns[below(commands, known)]);
        }
        user_right_put(rights, &right);
    }
}

void commands_put_user(struct commands *commands, struct buffer *to)
{
    struct command_user_set set = {.name = some_name(commands)};
    struct command_user_delete delete = {.name = set.name};
    struct buffer rights;
    uint8_t hash[KTH_TOKEN_HASH_BYTES];
    some_hash(commands, hash);
    buffer_init(&rights, KTH_COMMAND_BYTES_MAX);
    set.what = (uint8_t)(1 + below(commands, 3));
    if ((set.what & USER_SET_RIGHTS) != 0) put_rights(commands, &rights, &set.right_count);
    set.rights = buffer_slice(&rights);
    if ((set.what & USER_ADD_TOKEN) != 0) {
        memcpy(set.hash, hash, sizeof hash);
        if (below(commands, 2) == 0) set.expires_ms = commands->wall_ms + below(commands, 20000);
    }
    if (below(commands, 4) > 0) {
        delete.what = USER_DELETE_TOKEN;
        delete.token = user_token_id(hash);
    }
    if (below(commands, 8) == 0) {
        command_encode_user_delete(to, &delete);
    } else {
        command_encode_user_set(to, &set);
    }
    buffer_release(&rights);
}
