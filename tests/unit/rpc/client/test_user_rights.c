/* test_user_rights.c - Tests parsing and formatting permissions, and the hints for invalid ones. */
#include <string.h>

#include "raft_fsm/command/command.h"
#include "rpc/client/values/user_rights.h"
#include "tests/support/test.h"

TEST(what_is_read_is_shown_as_it_was_written)
{
    static const struct {
        const char *text;
        uint8_t verbs;
        const char *pattern;
    } rights[] = {
        {"enqueue,claim:mail.*", COMMAND_VERB_ENQUEUE | COMMAND_VERB_CLAIM, "mail.*"},
        {"monitor,operate,inspect,enqueue,claim,manage:a", COMMAND_VERB_SOME_OR_MONITOR, "a"},
        {"inspect:*", COMMAND_VERB_INSPECT, "*"},
        {"manage:team/a:b", COMMAND_VERB_MANAGE, "team/a:b"},
        {"cluster", COMMAND_VERB_CLUSTER, ""},
    };
    struct buffer bytes;
    struct error err;
    buffer_init(&bytes, USER_RIGHTS_BYTES_MAX);
    for (size_t i = 0; i < sizeof(rights) / sizeof(rights[0]); i++) {
        assert_int_equal(user_right_read(slice_text(rights[i].text), &bytes, &err), KTH_OK);
    }
    struct slice rest = buffer_slice(&bytes);
    for (size_t i = 0; i < sizeof(rights) / sizeof(rights[0]); i++) {
        char text[USER_RIGHT_TEXT_SIZE];
        struct user_right right;
        assert_true(user_right_next(&rest, &right));
        assert_int_equal(right.verbs, rights[i].verbs);
        assert_true(slice_equal(right.pattern, slice_text(rights[i].pattern)));
        assert_string_equal(user_right_show(&right, text), rights[i].text);
    }
    assert_int_equal(rest.size, 0);
    buffer_release(&bytes);
}

TEST(what_is_no_right_is_told_and_changes_nothing)
{
    static const struct {
        const char *text;
        const char *words;
    } wrong[] = {
        {"clam:mail", "did you mean claim?"},
        {"mail.*", "unknown verb 'mail.*': expected monitor, operate, inspect, enqueue, claim, "
                   "manage or cluster"},
        {"", "unknown verb ''"},
        {"claim,:mail", "unknown verb ''"},
        {"enqueue,claim", "write enqueue,claim:mail.* or, for all queues, enqueue,claim:*"},
        {"claim:", "does not name a queue"},
        {"cluster:*", "'cluster' already allows everything, so it cannot be combined"},
        {"cluster,claim:*", "'cluster' already allows everything, so it cannot be combined"},
        {"claim:a*b", "a prefix followed by *"},
        {"claim:a b", "a prefix followed by *"},
    };
    struct buffer bytes;
    buffer_init(&bytes, USER_RIGHTS_BYTES_MAX);
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct error err = {.text = ""};
        assert_int_equal(user_right_read(slice_text(wrong[i].text), &bytes, &err), KTH_ERR_INVALID);
        if (strstr(err.text, wrong[i].words) == NULL) fail_msg("%s: %s", wrong[i].text, err.text);
        assert_int_equal(bytes.size, 0);
    }
    buffer_release(&bytes);
}
