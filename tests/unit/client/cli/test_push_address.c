/* test_push_address.c - Tests the last address of `work --url` with a simulated clock. */

#include "client/cli/push/push_address.h"
#include "tests/support/test.h"

static void answer(struct push_address *address, char server, uint64_t took_ms, uint64_t now_ms)
{
    const struct push_response response = {
        .ending = PUSH_ANSWERED, .server = {{server}}, .took_ms = took_ms};
    assert_false(push_address_record(address, &response, now_ms));
}

static bool fail_lookup(struct push_address *address, uint64_t took_ms, uint64_t now_ms)
{
    const struct push_response response = {.is_unresolved = true, .took_ms = took_ms};
    return push_address_record(address, &response, now_ms);
}

static char server_at(const struct push_address *address, uint64_t now_ms)
{
    return push_address_for_job(address, now_ms).entry[0];
}

TEST(a_slow_failure_postpones_the_next_lookup_and_a_series_is_reported_once)
{
    struct push_address address = {.asked_at_ms = 0};
    assert_false(fail_lookup(&address, 0, 100));
    answer(&address, 'a', 0, 100);
    assert_int_equal(server_at(&address, 100), 0);
    assert_true(fail_lookup(&address, 0, 200));
    assert_int_equal(server_at(&address, 1199), 'a');
    assert_int_equal(server_at(&address, 1200), 0);
    assert_false(fail_lookup(&address, 5000, 10000));
    assert_int_equal(server_at(&address, 39999), 'a');
    assert_int_equal(server_at(&address, 40000), 0);
}

TEST(an_old_address_gets_jobs_only_after_it_has_answered_again)
{
    struct push_address address = {.asked_at_ms = 0};
    answer(&address, 'a', 0, 0);
    assert_true(fail_lookup(&address, 0, 60000));
    assert_int_equal(server_at(&address, 60000), 0);
    answer(&address, 'a', 0, 60001);
    assert_int_equal(server_at(&address, 60001), 'a');
}

TEST(a_long_job_does_not_restore_an_earlier_address)
{
    struct push_address address = {.asked_at_ms = 0};
    answer(&address, 'b', 0, 500);
    answer(&address, 'a', 900, 1000);
    assert_string_equal(address.server.entry, "b");
}
