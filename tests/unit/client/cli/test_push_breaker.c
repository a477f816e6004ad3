/* test_push_breaker.c - Tests the circuit breaker of `work --url` with a simulated clock. */

#include "client/cli/push/push_breaker.h"
#include "tests/support/test.h"

static struct push_breaker breaker;
static uint64_t now_ms;
static uint32_t jitter;

/* Waits for the next ping, answers it, and returns the waiting time. */
static uint64_t ping(unsigned status, uint32_t retry_after_ms)
{
    struct push_response response = {
        .ending = PUSH_ANSWERED, .status = status, .retry_after_ms = retry_after_ms};
    uint64_t since_ms = now_ms;
    while (!push_breaker_begin_ping(&breaker, now_ms)) {
        assert_true(++now_ms <= since_ms + 60000);
    }
    push_breaker_end_ping(&breaker, &response, now_ms, jitter);
    return now_ms - since_ms;
}

/* Delivers a job, and returns the new slot limit. */
static uint32_t deliver(enum push_ending ending)
{
    breaker.deliveries++;
    push_breaker_delivered(&breaker, &(struct push_response){.ending = ending}, now_ms);
    return breaker.slots;
}

static int begin(void **state)
{
    (void)state;
    memset(&breaker, 0, sizeof breaker);
    breaker.slots_max = 3;
    jitter = 0;
    return (int)ping(204, 0);
}

TEST(a_healthy_endpoint_gets_all_slots_and_no_more_pings)
{
    assert_int_equal(breaker.slots, 3);
    assert_false(push_breaker_begin_ping(&breaker, now_ms + 86400000));
}

TEST(pings_back_off_to_at_most_five_seconds)
{
    assert_int_equal(deliver(PUSH_UNSENT), 0);
    assert_int_equal(ping(200, 0), 1000);
    assert_int_equal(ping(502, 0), 2000);
    assert_int_equal(ping(502, 0), 4000);
    jitter = 1999;
    assert_int_equal(ping(502, 0), 5000);
    assert_int_equal(ping(204, 0), 4001);
    assert_int_equal(deliver(PUSH_UNSENT), 0);
    assert_int_equal(ping(204, 0), 1000);
}

TEST(pings_follow_retry_after_for_up_to_a_minute)
{
    (void)deliver(PUSH_UNSENT);
    (void)ping(503, 20000);
    assert_int_equal(ping(503, 3600000), 20000);
    assert_int_equal(ping(204, 0), 60000);
}

TEST(concurrency_grows_with_each_response_after_recovery)
{
    (void)deliver(PUSH_UNSENT);
    assert_int_equal(deliver(PUSH_ANSWERED), 0);
    (void)ping(204, 0);
    assert_int_equal(deliver(PUSH_BROKEN), 1);
    assert_int_equal(deliver(PUSH_ANSWERED), 2);
    assert_int_equal(deliver(PUSH_ANSWERED), 3);
    assert_int_equal(deliver(PUSH_ANSWERED), 3);
}

TEST(failures_share_a_ping_only_if_it_begins_after_them)
{
    uint64_t first = push_breaker_want_ping(&breaker);
    assert_int_equal(push_breaker_want_ping(&breaker), first);
    assert_true(push_breaker_begin_ping(&breaker, now_ms));
    assert_int_equal(push_breaker_want_ping(&breaker), first + 1);
    push_breaker_end_ping(&breaker, &(struct push_response){.status = 204}, now_ms, 0);
    assert_int_equal(breaker.ping_passed, first);
    assert_int_equal(ping(204, 0), 0);
}

TEST(a_ping_times_out_only_while_no_delivery_is_outstanding)
{
    const struct push_response silence = {.ending = PUSH_ABANDONED};
    breaker.deliveries = 1;
    (void)push_breaker_want_ping(&breaker);
    assert_true(push_breaker_begin_ping(&breaker, now_ms));
    push_breaker_end_ping(&breaker, &silence, now_ms + 90000, 0);
    assert_int_equal(breaker.slots, 3);
    assert_true(push_breaker_begin_ping(&breaker, now_ms + 91000));
    push_breaker_delivered(&breaker, &silence, now_ms + 200000);
    assert_false(push_breaker_ping_expired(&breaker, now_ms + 229999));
    push_breaker_end_ping(&breaker, &silence, now_ms + 230000, 0);
    assert_int_equal(breaker.slots, 0);
}

static bool excuse(uint32_t number)
{
    struct kth_id id = {{0}};
    memcpy(&id, &number, sizeof number);
    return push_breaker_excuse(&breaker, &id);
}

TEST(the_last_4096_excuses_are_remembered)
{
    for (uint32_t i = 0; i <= 4096; i++) {
        assert_true(excuse(i));
    }
    assert_false(excuse(1));
    assert_false(excuse(4096));
    assert_true(excuse(0));
}

EACH_TEST_WITH(begin, NULL)
