/* test_min_rate.c - Tests the minimum transfer rate just below, at and above the limit. */

#include "rpc/http/min_rate.h"
#include "tests/support/test.h"

#define WINDOW_MS 10000u
#define RATE      1024u

TEST(a_pace_is_judged_by_whole_windows)
{
    struct min_rate pace = {0};
    uint64_t now_ms = 50;
    uint64_t bytes = 777;
    assert_false(min_rate_is_slow(&pace, now_ms, bytes, RATE, WINDOW_MS)); /* it begins here */
    assert_false(min_rate_is_slow(&pace, now_ms + WINDOW_MS - 1, bytes, RATE, WINDOW_MS));
    now_ms += WINDOW_MS;
    bytes += 10 * RATE + 1;
    assert_false(min_rate_is_slow(&pace, now_ms, bytes, RATE, WINDOW_MS));
    now_ms += WINDOW_MS;
    bytes += 10 * RATE;
    assert_false(min_rate_is_slow(&pace, now_ms, bytes, RATE, WINDOW_MS));
    now_ms += WINDOW_MS;
    bytes += 10 * RATE - 1;
    assert_true(min_rate_is_slow(&pace, now_ms, bytes, RATE, WINDOW_MS));
}

TEST(one_byte_in_time_is_enough_not_to_be_stuck)
{
    struct min_rate pace = {0};
    assert_false(min_rate_is_stalled(&pace, 50, 777, 30000));
    assert_false(min_rate_is_stalled(&pace, 50 + 29999, 777, 30000));
    assert_false(min_rate_is_stalled(&pace, 50 + 30000, 778, 30000));
    assert_false(min_rate_is_stalled(&pace, 50 + 59999, 778, 30000));
    assert_true(min_rate_is_stalled(&pace, 50 + 60000, 778, 30000));
}
