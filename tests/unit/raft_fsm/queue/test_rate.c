/* test_rate.c - Tests that the rate limit's integer token bucket neither drifts nor overflows. */

#include "raft_fsm/base/limits.h"
#include "raft_fsm/queue/rate.h"
#include "tests/support/test.h"

TEST(a_new_bucket_is_full_and_is_never_fuller)
{
    const struct kth_queue_settings settings = {.rate_count = 3, .rate_period_ms = 1000};
    struct rate rate;
    rate_init(&rate, &settings, 50);
    assert_int_equal(rate_left(&rate, &settings, 50), 3);
    assert_int_equal(rate_left(&rate, &settings, 1000000), 3);
    rate_take(&rate, &settings, 50);
    assert_int_equal(rate_left(&rate, &settings, 50), 2);
    assert_int_equal(rate_left(&rate, &settings, 51), 2);
    assert_true(rate_due_ms(&rate, &settings) == UINT64_MAX);
}

TEST(it_gives_exactly_count_in_each_period_for_ever)
{
    const struct kth_queue_settings settings = {.rate_count = 7, .rate_period_ms = 1000};
    struct rate rate;
    uint64_t taken = 0;
    rate_init(&rate, &settings, 0);
    for (uint64_t now = 0; now < 1000000; now++) {
        while (rate_left(&rate, &settings, now) > 0) {
            rate_take(&rate, &settings, now);
            taken++;
        }
        uint64_t due = rate_due_ms(&rate, &settings);
        assert_true(due > now);
        assert_int_equal(rate_left(&rate, &settings, due - 1), 0);
        assert_int_equal(rate_left(&rate, &settings, due), 1);
    }
    assert_true(taken == 7 + 6999); /* the full bucket, then 7 a second up to the last ms */
}

TEST(the_largest_and_the_least_rate_do_not_wrap)
{
    struct kth_queue_settings settings = {
        .rate_count = KTH_RATE_COUNT_MAX,
        .rate_period_ms = KTH_RATE_PERIOD_MS_MAX,
    };
    struct rate rate;
    rate_init(&rate, &settings, 0);
    assert_int_equal(rate_left(&rate, &settings, KTH_TIME_MS_MAX), KTH_RATE_COUNT_MAX);
    for (uint32_t i = 0; i < KTH_RATE_COUNT_MAX; i++) {
        rate_take(&rate, &settings, 0);
    }
    assert_int_equal(rate_left(&rate, &settings, 0), 0);
    assert_true(rate_due_ms(&rate, &settings) == 87); /* 86.4 ms each */

    settings.rate_count = 1;
    rate_init(&rate, &settings, KTH_TIME_MS_MAX);
    rate_take(&rate, &settings, KTH_TIME_MS_MAX);
    assert_true(rate_due_ms(&rate, &settings) == KTH_TIME_MS_MAX + KTH_RATE_PERIOD_MS_MAX);
    assert_true(rate_is_valid(&rate, &settings));
}

TEST(without_a_limit_there_is_always_one)
{
    const struct kth_queue_settings settings = {.rate_count = 0};
    struct rate rate;
    rate_init(&rate, &settings, 77);
    assert_true(rate_left(&rate, &settings, 77) == UINT32_MAX);
    assert_true(rate_due_ms(&rate, &settings) == UINT64_MAX);
    assert_true(rate.at_ms == 0 && rate_is_valid(&rate, &settings));
}
