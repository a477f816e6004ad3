/* test_group_ranking.c - Merging pages of groups into a list of the largest groups. */
#include "rpc/client/values/group_ranking.h"
#include "tests/support/test.h"

/* Ranks @groups, in which each key is a letter and each size a digit, with one group per page. */
static void expect_top(const char *groups, uint32_t limit, const char *wanted)
{
    static struct group_ranking ranking;
    char top[16] = "";
    memset(&ranking, 0, sizeof ranking);
    ranking.limit = limit;
    for (; *groups != 0; groups += 2) {
        struct buffer page;
        buffer_init(&page, 256);
        group_totals_encode(&page, &(struct group_totals){.groups = 1});
        buffer_put_u16(&page, 1);
        group_row_encode(&page, &(struct group_row){.key = slice_of(groups, 1),
                                                    .waiting = (uint32_t)(groups[1] - '0')});
        buffer_put_slice16(&page, slice_text("next"));
        assert_true(group_ranking_add(&ranking, buffer_slice(&page)));
        buffer_release(&page);
    }
    for (uint32_t i = 0; i < ranking.count; i++) {
        top[i] = ranking.top[i]->key[0];
    }
    assert_string_equal(top, wanted);
}

TEST(larger_groups_displace_smaller_ones_and_older_groups_win_ties)
{
    expect_top("a1b2c2d9e2", 3, "dbc");
    expect_top("a0b1", 1, "b");
}

TEST(a_group_that_returns_during_the_scan_is_listed_once)
{
    expect_top("a2b3c1a9b2", 3, "abc");
    expect_top("a2b3a1", 9, "ba");
}
