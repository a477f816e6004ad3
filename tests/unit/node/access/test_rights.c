/* test_rights.c - Tests what a set of permissions allows. */
#include "node/access/rights.h"

#include "tests/support/test.h"
#include "tests/unit/node/access/world.h"

static struct buffer list;

static struct rights rights(const char *text)
{
    uint8_t count;
    buffer_release(&list);
    world_rights(text, &list, &count);
    return rights_of(buffer_slice(&list));
}

static bool allows(const char *text, uint8_t verbs, const char *queue)
{
    struct rights all = rights(text);
    return rights_allow(&all, verbs, slice_text(queue));
}

TEST(only_what_a_right_says_is_allowed)
{
    const char *text = "enqueue,claim:mail.* inspect:build";
    assert_true(allows(text, COMMAND_VERB_ENQUEUE, "mail.out"));
    assert_true(allows(text, COMMAND_VERB_CLAIM, "mail."));
    assert_true(allows(text, COMMAND_VERB_INSPECT, "build"));
    assert_true(
        allows(text, COMMAND_VERB_INSPECT | COMMAND_VERB_CLAIM, "mail.x")); /* any of them */
    assert_false(allows(text, COMMAND_VERB_ENQUEUE, "mail"));
    assert_false(allows(text, COMMAND_VERB_INSPECT, "mail.out"));
    assert_false(allows(text, COMMAND_VERB_ENQUEUE, "build"));
    assert_false(allows(text, COMMAND_VERB_INSPECT, "build2"));
    assert_false(allows(text, COMMAND_VERB_INSPECT, "")); /* all queues */
    assert_false(allows("", COMMAND_VERB_INSPECT, "build"));
}

TEST(some_verbs_include_others)
{
    assert_true(allows("manage:a", COMMAND_VERB_INSPECT, "a"));
    assert_false(allows("manage:a", COMMAND_VERB_ENQUEUE | COMMAND_VERB_CLAIM, "a"));
    for (uint8_t verb = 1; verb <= COMMAND_VERB_CLUSTER; verb = (uint8_t)(verb << 1)) {
        assert_true(allows("cluster", verb, "a"));
        assert_true(allows("cluster", verb, ""));
    }
    assert_false(allows("inspect,enqueue,claim,manage:*", COMMAND_VERB_CLUSTER, "a"));
}

TEST(monitor_and_operate_do_not_change_the_team)
{
    struct rights some = rights("monitor:* operate:a monitor,operate:b claim:mail.*");
    assert_true(slice_equal(rights_owner_pattern(&some), slice_text("mail.*")));
}

TEST(what_holds_everywhere_and_somewhere_is_known_at_once)
{
    struct rights some = rights("manage:* enqueue:a claim:b*");
    assert_int_equal(some.everywhere, COMMAND_VERB_MANAGE | COMMAND_VERB_OPERATE |
                                          COMMAND_VERB_INSPECT | COMMAND_VERB_MONITOR);
    assert_int_equal(some.somewhere, COMMAND_VERB_MANAGE | COMMAND_VERB_OPERATE |
                                         COMMAND_VERB_INSPECT | COMMAND_VERB_MONITOR |
                                         COMMAND_VERB_ENQUEUE | COMMAND_VERB_CLAIM);
}

static struct slice space(const char *text, const char *queue)
{
    struct rights all = rights(text);
    return rights_key_namespace(&all, slice_text(queue));
}

TEST(a_space_is_the_widest_pattern_by_which_one_may_enqueue)
{
    const char *text = "claim:* enqueue:a.b enqueue:a.b* enqueue:a.* enqueue:b";
    assert_true(slice_equal(space(text, "a.b"), slice_text("a.*")));
    assert_true(slice_equal(space(text, "b"), slice_text("b")));
    assert_true(slice_equal(space("enqueue:a enqueue:a*", "a"), slice_text("a*")));
    assert_int_equal(space("enqueue:a enqueue:*", "a").size, 0);
    assert_int_equal(space("cluster", "a").size, 0);
}

static int teardown(void **state)
{
    (void)state;
    buffer_release(&list);
    return 0;
}

ALL_TESTS_WITH(NULL, teardown)
