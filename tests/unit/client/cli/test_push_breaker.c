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

TEST(concurrency_also_grows_each_second_after_recovery)
{
    static const uint32_t slots[] = {1, 1, 2, 2, 3, 3, 3};
    (void)deliver(PUSH_UNSENT);
    push_breaker_tick(&breaker, now_ms + 5000);
    assert_int_equal(breaker.slots, 0);
    (void)ping(204, 0);
    for (size_t i = 0; i < sizeof slots / sizeof *slots; i++) {
        push_breaker_tick(&breaker, now_ms + 500 * i);
        assert_int_equal(breaker.slots, slots[i]);
    }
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

/* Abandons a ping during which one delivery ended and another remained. Returns the slot limit. */
static uint32_t abandon_ping(enum push_ending ending)
{
    breaker.deliveries = 1;
    now_ms += 5000;
    (void)push_breaker_want_ping(&breaker);
    assert_true(push_breaker_begin_ping(&breaker, now_ms));
    now_ms += 90000;
    (void)deliver(ending);
    assert_false(push_breaker_ping_expired(&breaker, now_ms));
    push_breaker_end_ping(&breaker, &(struct push_response){.ending = PUSH_ABANDONED}, now_ms, 0);
    return breaker.slots;
}

TEST(an_unanswered_ping_is_an_outage_unless_jobs_are_answered)
{
    assert_int_equal(abandon_ping(PUSH_ANSWERED), 3);
    assert_int_equal(abandon_ping(PUSH_ABANDONED), 0);
}

TEST(only_a_response_restarts_the_timeout_of_a_ping)
{
    now_ms += 10000;
    (void)deliver(PUSH_ANSWERED);
    now_ms += 29999;
    (void)deliver(PUSH_ABANDONED);
    assert_false(push_breaker_ping_expired(&breaker, now_ms));
    assert_true(push_breaker_ping_expired(&breaker, now_ms + 1));
}

static uint32_t excuse(uint32_t number)
{
    struct kth_id id = {{0}};
    memcpy(&id, &number, sizeof number);
    return push_breaker_excuse(&breaker, &id, now_ms, jitter);
}

TEST(a_job_gets_five_excuses_with_growing_jittered_delays)
{
    for (uint32_t mean_ms = 1000; mean_ms <= 16000; mean_ms *= 2) {
        jitter = 0;
        assert_int_equal(excuse(1), mean_ms / 2);
        jitter = 15999;
        assert_int_equal(excuse(2), mean_ms * 3 / 2 - 1);
    }
    assert_int_equal(excuse(1), 0);
}

TEST(up_to_4096_excused_jobs_are_remembered_for_at_least_an_hour)
{
    for (uint32_t i = 0; i < 4096; i++) {
        assert_int_equal(excuse(i), 500);
    }
    assert_int_equal(excuse(4096), 30000);
    assert_int_equal(excuse(0), 1000);
    now_ms += 3600000;
    assert_int_equal(excuse(4096), 500);
    assert_int_equal(excuse(4096), 1000);
    assert_int_equal(excuse(0), 500);
}

EACH_TEST_WITH(begin, NULL)
