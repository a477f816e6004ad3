/* test_lag.c - Tests how the leader tracks the time for which a member has been lagging. */

#include "node/replica/log/lag.h"
#include "tests/support/test.h"

/* A log that grows by ten entries a second, looked at ten times a second. */
static void run(struct lag *lag, uint64_t from_ms, uint64_t to_ms)
{
    for (uint64_t now_ms = from_ms; now_ms <= to_ms; now_ms += 100) {
        lag_record(lag, now_ms, now_ms / 100);
    }
}

TEST(the_first_entry_that_a_member_lacks_tells_its_lag)
{
    struct lag lag = {.count = 0};
    assert_int_equal(lag_since_ms(&lag, 0, 0), 0); /* nothing was noted yet */
    run(&lag, 10000, 40000);
    assert_int_equal(lag_since_ms(&lag, 400, 0), 0);
    assert_int_equal(lag_since_ms(&lag, 399, 0), 40000);
    for (uint64_t match = 100; match < 400; match++) { /* entry 101 came at 10,100 ms */
        assert_in_range(lag_since_ms(&lag, match, 0), (match + 1) * 100, (match + 1) * 100 + 999);
    }
}

TEST(a_quiet_log_makes_nobody_late)
{
    struct lag lag = {.count = 0};
    lag_record(&lag, 1000, 7);
    lag_record(&lag, 900000, 7);
    assert_int_equal(lag_since_ms(&lag, 7, 0), 0);
    assert_int_equal(lag_since_ms(&lag, 6, 0), 1000);
    lag_record(&lag, 950000, 8);
    assert_int_equal(lag_since_ms(&lag, 7, 0), 950000);
}

TEST(a_member_that_is_away_for_long_is_late_for_as_long)
{
    struct lag lag = {.count = 0};
    uint64_t since_ms = 0;
    for (uint64_t now_ms = 1000; now_ms < 5000000; now_ms += 100) {
        lag_record(&lag, now_ms, now_ms / 100);
        since_ms = lag_since_ms(&lag, 2000, since_ms); /* it went away at 200,000 ms */
    }
    assert_in_range(since_ms, 200100, 201100);
    since_ms = lag_since_ms(&lag, 49900, since_ms); /* it has caught up, nearly */
    assert_in_range(since_ms, 4990100, 4991100);
}
