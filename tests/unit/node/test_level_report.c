/* test_level_report.c - Tests the explanation of when the feature level rises. */
#include <string.h>

#include "node/service/level_report.h"
#include "tests/support/test.h"

static struct replica_status status;
static char text[ERROR_TEXT_SIZE];

/* Sets `status` to that of a leader at level 9, whose @count members all allow level 10. */
static void make_upgraded(uint32_t count)
{
    status =
        (struct replica_status){.id = 1, .role = REPLICA_LEADER, .level = 9, .member_count = count};
    for (uint32_t i = 0; i < count; i++) {
        status.members[i].id = i + 1;
        status.members[i].level = (struct member_level){.known = 10, .allowed = 10};
    }
}

static void expect(bool may_rise, const char *part)
{
    assert_int_equal(level_report(&status, text), may_rise);
    if (strstr(text, part) == NULL) fail_msg("'%s' lacks '%s'", text, part);
}

TEST(a_coming_raise_has_its_time)
{
    make_upgraded(3);
    status.level_next = 10;
    status.level_raise_in_ms = 3599000;
    expect(true, "rises from 9 to 10 in 60 minutes,");
    expect(true, "KATHIKON_HOLD_LEVEL=9 to hold it");
    status.level_raise_in_ms = 1;
    expect(true, "in 1 minute,");
}

TEST(a_hold_is_named_before_an_older_release_and_an_outage)
{
    make_upgraded(5);
    status.members[4].level = (struct member_level){.known = 0};
    expect(false, "no response from node 5.");
    status.members[2].level = status.members[3].level = (struct member_level){9, 9};
    expect(false, "an older release runs on nodes 3, 4.");
    status.members[1].level.allowed = 9;
    expect(false, "KATHIKON_HOLD_LEVEL is set on node 2.");
}

TEST(a_follower_does_not_blame_the_members_that_it_knows_nothing_of)
{
    make_upgraded(3);
    status.role = REPLICA_FOLLOWER;
    status.members[1].level = status.members[2].level = (struct member_level){.known = 0};
    expect(true, "an hour after all nodes support");
    status.members[0].level.allowed = 9;
    expect(false, "is set on node 1.");
}

TEST(at_the_newest_level_only_a_late_hold_is_reported)
{
    make_upgraded(3);
    status.level = 10;
    status.members[2].level = (struct member_level){.known = 0};
    assert_true(level_report(&status, text));
    assert_string_equal(text, "");
    status.members[1].level.allowed = 9;
    expect(true, "already 10, so the hold of node 2 has no effect");
}

TEST(many_long_ids_leave_the_remedy_whole)
{
    make_upgraded(REPLICA_MEMBERS_MAX);
    for (uint32_t i = 0; i < REPLICA_MEMBERS_MAX; i++) {
        status.members[i].id = INT64_MAX - i;
        status.members[i].level.allowed = 9;
    }
    expect(false, "restart each node that had it");
}
