/* test_user_commands.c - Tests the field limits and error messages of the user commands. */
#include <string.h>

#include "raft_fsm/command/command.h"
#include "tests/support/test.h"

static struct buffer bytes;

static int setup(void **state)
{
    (void)state;
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    buffer_release(&bytes);
    return 0;
}

/* Decodes the last encoded command and checks the status. Unless it is KTH_OK, the error message
 * must contain @word. */
static void expect(enum kth_status expected, const char *word)
{
    struct command command;
    const char *why = NULL;
    assert_false(bytes.failed);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, &why), expected);
    if (expected != KTH_OK && strstr(why, word) == NULL) fail_msg("'%s' has no '%s'", why, word);
    buffer_clear(&bytes);
}

static void expect_set(struct command_user_set set, enum kth_status expected, const char *word)
{
    command_encode_user_set(&bytes, &set);
    expect(expected, word);
}

static void expect_delete(struct command_user_delete delete, enum kth_status expected,
                          const char *word)
{
    command_encode_user_delete(&bytes, &delete);
    expect(expected, word);
}

TEST(names_are_short_and_plain_and_no_nodes)
{
    static const char longest[] =
        "Az09._-8901234567890123456789012345678901234567890123456789abcde";
    const struct {
        struct slice name;
        bool is_sound;
    } cases[] = {
        {slice_of(longest, 64), true},   {slice_of(longest, 1), true},
        {slice_of(longest, 65), false},  {slice_of(longest, 0), false},
        {slice_text("a/b"), false},      {slice_text("a:b"), false},
        {slice_text("a b"), false},      {slice_text("caf\xc3\xa9"), false},
        {slice_text("node-1"), false},   {slice_text("node-"), false},
        {slice_text("node"), true},      {slice_text("nodes-1"), true},
        {slice_text("my-node-1"), true}, {slice_of("a\0b", 3), false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        enum kth_status expected = cases[i].is_sound ? KTH_OK : KTH_ERR_INVALID;
        struct command_user_set set = {.what = USER_SET_RIGHTS, .name = cases[i].name};
        expect_set(set, expected, "1 to 64 bytes");
        expect_delete((struct command_user_delete){.name = cases[i].name}, expected, "node-");
    }
}

TEST(a_right_has_verbs_and_one_pattern)
{
    char longest[KTH_PATTERN_MAX + 2];
    memset(longest, 'q', sizeof(longest));
    longest[KTH_PATTERN_MAX - 1] = '*';
    longest[KTH_PATTERN_MAX] = '*';
    const struct {
        uint8_t verbs;
        struct slice pattern;
        const char *word; /* NULL if the input is valid. */
    } cases[] = {
        {1, slice_text("*"), NULL},          {15, slice_text("mail.*"), NULL},
        {2, slice_text("mail"), NULL},       {8, slice_of(longest, KTH_PATTERN_MAX), NULL},
        {16, slice_text(""), NULL},          {8, slice_of(longest, KTH_PATTERN_MAX + 1), "128"},
        {0, slice_text("*"), "verbs"},       {16, slice_text("*"), "verbs"},
        {17, slice_text(""), "verbs"},       {128, slice_text("*"), "verbs"},
        {1, slice_text(""), "pattern"},      {1, slice_text("ma*il"), "pattern"},
        {1, slice_text("*mail"), "pattern"}, {1, slice_text("mail**"), "pattern"},
        {1, slice_text("a b*"), "pattern"},
    };
    struct buffer rights;
    buffer_init(&rights, KTH_COMMAND_BYTES_MAX);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct user_right right = {cases[i].verbs, cases[i].pattern};
        buffer_clear(&rights);
        user_right_put(&rights, &right);
        struct command_user_set set = {
            .what = USER_SET_RIGHTS,
            .right_count = 1,
            .name = slice_text("ci"),
            .rights = buffer_slice(&rights),
        };
        expect_set(set, cases[i].word == NULL ? KTH_OK : KTH_ERR_INVALID, cases[i].word);
    }
    buffer_release(&rights);
}

TEST(there_are_at_most_32_rights_and_their_count_is_true)
{
    struct buffer rights;
    buffer_init(&rights, KTH_COMMAND_BYTES_MAX);
    for (uint8_t count = 0; count <= KTH_RIGHTS_MAX + 1; count++) {
        struct command_user_set set = {
            .what = USER_SET_RIGHTS,
            .right_count = count,
            .name = slice_text("ci"),
            .rights = buffer_slice(&rights),
        };
        expect_set(set, count <= KTH_RIGHTS_MAX ? KTH_OK : KTH_ERR_INVALID, "32");
        set.right_count = 1;
        if (count == 0 || count > 1) expect_set(set, KTH_ERR_FORMAT, "length does not match");
        user_right_put(&rights, &(struct user_right){1, slice_text("mail")});
    }
    buffer_release(&rights);
}

TEST(a_token_is_there_if_the_command_says_so)
{
    const struct command_user_set token = {
        .what = USER_ADD_TOKEN, .name = slice_text("ci"), .hash = {0, 0, 0, 1}};
    struct command_user_set set = token;
    expect_set(set, KTH_OK, NULL);
    set.expires_ms = KTH_TIME_MS_MAX;
    expect_set(set, KTH_OK, NULL);
    set.expires_ms++;
    expect_set(set, KTH_ERR_INVALID, "253402300799999");
    set = token;
    set.hash[3] = 0;
    set.hash[4] = 1; /* its id would be 0 */
    expect_set(set, KTH_ERR_INVALID, "another token");
    set = token;
    set.name = slice_text("anonymous");
    expect_set(set, KTH_ERR_INVALID, "anonymous");
    set = token;
    set.what = USER_SET_RIGHTS;
    expect_set(set, KTH_ERR_INVALID, "an access token was given");
    set.hash[3] = 0;
    expect_set(set, KTH_OK, NULL);
    set.expires_ms = 1;
    expect_set(set, KTH_ERR_INVALID, "an access token was given");
    set = token;
    set.right_count = 1;
    set.rights = slice_of("\20\0", 2);
    expect_set(set, KTH_ERR_INVALID, "permissions were given");
    for (uint8_t what = 0; what <= 4; what += 4) {
        set = token;
        set.what = what;
        expect_set(set, KTH_ERR_INVALID, "what");
    }
}

TEST(a_user_or_one_token_is_deleted)
{
    const struct slice ci = slice_text("ci");
    expect_delete((struct command_user_delete){USER_DELETE_USER, 0, ci}, KTH_OK, NULL);
    expect_delete((struct command_user_delete){USER_DELETE_TOKEN, 7, ci}, KTH_OK, NULL);
    expect_delete((struct command_user_delete){USER_DELETE_USER, 7, ci}, KTH_ERR_INVALID, "token");
    expect_delete((struct command_user_delete){USER_DELETE_TOKEN, 0, ci}, KTH_ERR_INVALID, "token");
    expect_delete((struct command_user_delete){2, 7, ci}, KTH_ERR_INVALID, "what");
    expect_delete((struct command_user_delete){.name = slice_text("anonymous")}, KTH_ERR_INVALID,
                  "anonymous");
}

TEST(the_id_of_a_token_is_the_beginning_of_its_hash)
{
    static const uint8_t hash[KTH_TOKEN_HASH_BYTES] = {0x3c, 0xf2, 0xaf, 0x67, 0x78};
    assert_int_equal(user_token_id(hash), 0x3cf2af67);
}

EACH_TEST_WITH(setup, teardown)
