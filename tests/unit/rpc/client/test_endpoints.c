/* test_endpoints.c - Tests parsing node addresses and choosing the next node to try. */
#include <stdio.h>
#include <string.h>

#include "rpc/client/endpoints.h"
#include "tests/support/test.h"

static struct endpoints endpoints; /* too large for a stack frame */

static void parse(const char *text, uint64_t seed)
{
    char why[ENDPOINTS_WHY_SIZE];
    assert_int_equal(endpoints_parse(text, seed, &endpoints, why), KTH_OK);
}

TEST(lists_are_read_with_and_without_scheme_port_and_blanks)
{
    static const struct {
        const char *text;
        uint32_t count;
        const char *last;
    } cases[] = {
        {"a", 1, "a:7600"},
        {"a:1,b:65535", 2, "b:65535"},
        {"kathikon://a:1,b", 2, "b:7600"},
        {"kathikon://a:1/", 1, "a:1"},
        {" a:1 , b:2 ", 2, "b:2"},
        {"a:1;b:2\r", 2, "b:2"},
        {"\"a:1 b:2,\"", 2, "b:2"},
        {"[::1]:7601", 1, "[::1]:7601"},
        {"[fe80::1%eth0]", 1, "[fe80::1%eth0]:7600"},
        {"a:1,a:1,b:1,a:1", 2, "b:1"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        char shown[ENDPOINT_TEXT_SIZE];
        parse(cases[i].text, i);
        assert_int_equal(endpoints.count, cases[i].count);
        endpoint_show(&endpoints.nodes[endpoints.count - 1], shown);
        assert_string_equal(shown, cases[i].last);
    }
}

TEST(a_list_that_is_wrong_is_refused_with_its_entry_named)
{
    static const struct {
        const char *text;
        const char *words;
    } cases[] = {
        {"", "node 1"},
        {",", "node 1"},
        {"a:0", "from 1 to 65535"},
        {"a:65536", "from 1 to 65535"},
        {"a:", "from 1 to 65535"},
        {"a:12x", "from 1 to 65535"},
        {":1", "host is missing"},
        {"::1", "in brackets"},
        {"a:1:2", "in brackets"},
        {"[::1", "closing bracket is missing"},
        {"[::1]7", "colon before the port"},
        {"http://a", "an HTTP URL"},
        {"https://a:7680", "an HTTP URL"},
        {"a,b!", "node 2"},
        {"kathikon://u:SECRET@a:1", "'a:1'"},
        {"a\x1b[31m", "letters, digits"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        endpoints.count = 77;
        char why[ENDPOINTS_WHY_SIZE] = "";
        assert_int_equal(endpoints_parse(cases[i].text, 1, &endpoints, why), KTH_ERR_INVALID);
        if (strstr(why, cases[i].words) == NULL) fail_msg("'%s': %s", cases[i].text, why);
        assert_null(strchr(why, 0x1b));
        assert_null(strstr(why, "SECRET"));
        assert_int_equal(endpoints.count, 77);
    }
}

TEST(more_nodes_than_the_limit_are_refused)
{
    char text[8 * (ENDPOINTS_MAX + 2)] = "a0";
    char why[ENDPOINTS_WHY_SIZE];
    for (unsigned i = 1; i <= ENDPOINTS_MAX; i++) {
        size_t used = strlen(text);
        (void)snprintf(text + used, sizeof(text) - used, ",a%u", i);
    }
    assert_int_equal(endpoints_parse(text, 1, &endpoints, why), KTH_ERR_INVALID);
    assert_non_null(strstr(why, "32"));
}

TEST(nodes_take_turns_and_one_that_failed_comes_last)
{
    for (uint64_t seed = 0; seed < 20; seed++) {
        parse("a,b,c", seed);
        uint32_t first = endpoints_take(&endpoints);
        endpoints_failed(&endpoints, first, 1000);
        uint32_t second = endpoints_take(&endpoints);
        endpoints_failed(&endpoints, second, 1001);
        uint32_t third = endpoints_take(&endpoints);
        assert_true(first != second && second != third && first != third);
        endpoints_failed(&endpoints, third, 1002);
        assert_int_equal(endpoints_take(&endpoints), first); /* it failed longest ago */
        endpoints_succeeded(&endpoints, third);
        assert_int_equal(endpoints_take(&endpoints), third); /* out of its turn */
        endpoints_failed(&endpoints, third, 1003);
        endpoints_succeeded(&endpoints, second);
        assert_int_equal(endpoints_take(&endpoints), second);
    }
}

TEST(a_hint_goes_first_once_and_is_not_believed_after_it_failed)
{
    parse("a:1,b:1", 3);
    assert_true(endpoints_hint(&endpoints, slice_text("c:9"), 1000));
    uint32_t hinted = endpoints_take(&endpoints);
    assert_int_equal(hinted, endpoints.count);
    assert_string_equal(endpoints.nodes[hinted].host, "c");
    assert_true(endpoints_take(&endpoints) < endpoints.count);
    endpoints_failed(&endpoints, hinted, 1000);
    assert_false(endpoints_hint(&endpoints, slice_text("c:9"), 1000 + ENDPOINT_HINT_IGNORE_MS - 1));
    assert_true(endpoints_hint(&endpoints, slice_text("c:9"), 1000 + ENDPOINT_HINT_IGNORE_MS));
    assert_false(endpoints_hint(&endpoints, slice_text("not an address"), 9000));
    assert_false(endpoints_hint(&endpoints, slice_text(""), 9000));
}

TEST(a_pause_begins_after_each_failed_once_and_stays_within_its_bounds)
{
    parse("a,b", 5);
    endpoints_failed(&endpoints, 0, 1);
    assert_int_equal(endpoints_pause_ms(&endpoints), 0);
    for (unsigned i = 0; i < 1000; i++) {
        endpoints_failed(&endpoints, i % 2, 1 + i);
        uint32_t pause = endpoints_pause_ms(&endpoints);
        assert_in_range(pause, ENDPOINTS_PAUSE_MS_MIN / 2, ENDPOINTS_PAUSE_MS_MAX);
        if (i > 40) assert_true(pause >= ENDPOINTS_PAUSE_MS_MAX / 2);
    }
    endpoints_succeeded(&endpoints, 1);
    assert_int_equal(endpoints_pause_ms(&endpoints), 0);
}

TEST(a_hint_does_not_replace_the_unlisted_node_that_is_in_use)
{
    parse("a:1,b:1", 3);
    assert_true(endpoints_hint(&endpoints, slice_text("old:1"), 5));
    uint32_t connected = endpoints_take(&endpoints);
    assert_true(endpoints_hint(&endpoints, slice_text("new:1"), 10));
    assert_string_equal(endpoints.nodes[connected].host, "old");
    endpoints_failed(&endpoints, connected, 10);
    assert_true(endpoints_hint(&endpoints, slice_text("new:1"), 11));
    uint32_t next = endpoints_take(&endpoints);
    assert_string_equal(endpoints.nodes[next].host, "new");
    assert_int_equal(endpoints.nodes[next].failed_at_ms, 0);
}

TEST(members_that_are_told_of_are_remembered_and_tried_last)
{
    char shown[ENDPOINT_TEXT_SIZE];
    parse("a:1,b:1", 3);
    assert_true(endpoints_hint(&endpoints, slice_text("leader:1"), 5));
    uint32_t leader = endpoints_take(&endpoints);
    assert_int_equal(leader, 2); /* beside the list */
    endpoints_learn(&endpoints, slice_text("b:1,c:1,no port:,leader:1"));
    assert_int_equal(endpoints.count, 4);
    endpoint_show(&endpoints.nodes[leader], shown); /* it has kept its number */
    assert_string_equal(shown, "leader:1");
    endpoints_learn(&endpoints, slice_text("c:1,b:1"));
    endpoints_learn(&endpoints, slice_text(""));
    assert_int_equal(endpoints.count, 4);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_not_equal(endpoints_take(&endpoints), 3);
    }
    for (uint32_t node = 0; node < 3; node++) {
        endpoints_failed(&endpoints, node, 10);
    }
    assert_int_equal(endpoints_take(&endpoints), 3);

    parse("balancer:1", 3);
    endpoints_learn(&endpoints, slice_text("c:1"));
    assert_int_equal(endpoints.count, 1);
}
