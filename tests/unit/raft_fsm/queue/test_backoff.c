/* test_backoff.c - Tests the three backoff strategies, their caps, and jitter. */

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/job.h"
#include "raft_fsm/queue/backoff.h"
#include "tests/support/test.h"

static const struct kth_id id = {{1, 2, 3}};

TEST(without_settings_it_is_that_of_the_seed)
{
    const struct kth_queue_settings none = {.backoff = KTH_BACKOFF_QUADRATIC};
    for (uint32_t n = 1; n < 70000; n++) {
        assert_true(backoff_ms(&none, &id, n) == 1000ull * kth_backoff_seconds(n));
    }
    assert_true(backoff_ms(&none, &id, UINT32_MAX) == 86400000);
}

TEST(exponential_doubles_up_to_its_cap_and_never_wraps)
{
    struct kth_queue_settings settings = {
        .backoff = KTH_BACKOFF_EXPONENTIAL,
        .backoff_base_ms = 10,
        .backoff_cap_ms = KTH_DELAY_MS_MAX,
    };
    uint64_t expected = 10;
    for (uint32_t n = 1; n < 200; n++) {
        assert_true(backoff_ms(&settings, &id, n) == expected);
        expected = expected * 2 > KTH_DELAY_MS_MAX ? KTH_DELAY_MS_MAX : expected * 2;
    }
    assert_true(backoff_ms(&settings, &id, UINT32_MAX) == KTH_DELAY_MS_MAX);
    settings.backoff_base_ms = KTH_DELAY_MS_MAX;
    settings.backoff_cap_ms = 9;
    assert_true(backoff_ms(&settings, &id, 1) == 9);
}

TEST(fixed_is_the_same_for_every_attempt)
{
    const struct kth_queue_settings settings = {
        .backoff = KTH_BACKOFF_FIXED,
        .backoff_base_ms = 1234,
    };
    assert_true(backoff_ms(&settings, &id, 1) == 1234);
    assert_true(backoff_ms(&settings, &id, 65535) == 1234);
}

TEST(jitter_is_fixed_by_id_and_attempt_and_stays_in_its_bounds)
{
    struct kth_queue_settings settings = {
        .backoff = KTH_BACKOFF_FIXED,
        .backoff_base_ms = 100000,
        .jitter_percent = 30,
    };
    uint64_t low = UINT64_MAX;
    uint64_t high = 0;
    for (uint32_t n = 1; n <= 2000; n++) {
        struct kth_id other = {{(uint8_t)n, (uint8_t)(n >> 8), 9}};
        uint64_t delay = backoff_ms(&settings, &other, 1 + n % 5);
        assert_true(delay == backoff_ms(&settings, &other, 1 + n % 5));
        if (delay < low) low = delay;
        if (delay > high) high = delay;
    }
    assert_true(low >= 70000 && low < 71000);
    assert_true(high <= 100000 && high > 99000);
    assert_true(backoff_ms(&settings, &id, 1) != backoff_ms(&settings, &id, 2));

    settings.jitter_percent = 100;
    settings.backoff_base_ms = settings.backoff_cap_ms = KTH_DELAY_MS_MAX;
    for (uint32_t n = 1; n <= 1000; n++) {
        assert_true(backoff_ms(&settings, &id, n) <= KTH_DELAY_MS_MAX);
    }
}
