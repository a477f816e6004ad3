/* test_claimed_set.c - Tests reconciling a session's claimed jobs with heartbeat results. */
#include <string.h>

#include "client/lib/core/claimed_set.h"
#include "tests/support/test.h"

#define HELD_MAX 4u

static struct kth_id id_of(uint64_t number)
{
    struct kth_id id = {{1}};
    memcpy(id.bytes + 8, &number, sizeof number);
    return id;
}

/* A claim gives the job @number under @token. */
static void add(struct claimed_set *given, uint64_t number, uint64_t token, uint64_t at_ms)
{
    struct kth_claimed job = {.id = id_of(number), .token = token};
    struct kth_claimed_list list = {.count = 1, .jobs = &job};
    claimed_set_add(given, &list, at_ms);
}

/* A heartbeat that was asked for at @asked_ms finds the jobs @numbers, which end with 0, each under its number as
 * token: so many of them were given. */
static size_t find(struct claimed_set *given, uint64_t asked_ms, const uint64_t *numbers)
{
    struct kth_held leases[HELD_MAX];
    struct kth_held_list held = {.leases = leases};
    for (; numbers[held.count] != 0; held.count++) {
        uint64_t number = numbers[held.count];
        leases[held.count] = (struct kth_held){.id = id_of(number), .token = number};
    }
    return claimed_set_reconcile(given, &held, asked_ms);
}

TEST(a_job_is_known_by_its_id_and_token)
{
    struct claimed_set given = {0};
    add(&given, 1, 1, 10);
    add(&given, 2, 7, 10); /* For example, another worker claimed it under token 2. */
    assert_int_equal(find(&given, 20, (const uint64_t[]){3, 2, 1, 0}), 1);
    claimed_set_release(&given);
}

TEST(what_is_held_no_more_is_forgotten)
{
    struct claimed_set given = {0};
    add(&given, 1, 1, 10);
    add(&given, 2, 2, 10);
    add(&given, 3, 3, 30); /* after the heartbeat was asked for */
    assert_int_equal(find(&given, 20, (const uint64_t[]){1, 0}), 1);
    assert_int_equal(given.count, 2);
    assert_int_equal(find(&given, 40, (const uint64_t[]){1, 2, 3, 0}), 2);
    claimed_set_release(&given);
}

/* Better to renew a lease that nobody needs than to give away a job at work. */
TEST(too_many_jobs_make_all_known)
{
    struct claimed_set given = {0};
    for (uint64_t i = 1; i <= CLAIMED_SET_MAX + 1; i++) {
        add(&given, i, i, 10);
    }
    assert_true(given.incomplete);
    assert_int_equal(given.capacity, 0);
    assert_int_equal(find(&given, 20, (const uint64_t[]){1, CLAIMED_SET_MAX + 2, 0}), 2);
    assert_int_equal(find(&given, 30, (const uint64_t[]){1, 5, 0}), 1); /* sure again */
    claimed_set_release(&given);
}

/* Overflows the set at @overflow_ms. A heartbeat is sent at 20, and misses a job that is claimed at 25. */
static void expect_late_job_known(uint64_t overflow_ms)
{
    struct claimed_set given = {0};
    if (overflow_ms > 25) add(&given, 1, 1, 25);
    for (uint64_t i = 0; i <= CLAIMED_SET_MAX; i++) {
        add(&given, 100 + i, 100 + i, overflow_ms);
    }
    if (overflow_ms < 25) add(&given, 1, 1, 25);
    assert_int_equal(find(&given, 20, (const uint64_t[]){0}), 0);
    assert_int_equal(find(&given, 40, (const uint64_t[]){1, 0}), 1);
    assert_int_equal(find(&given, 50, (const uint64_t[]){1, 2, 0}), 1);
    claimed_set_release(&given);
}

TEST(a_job_that_is_claimed_during_the_heartbeat_after_an_overflow_is_not_an_orphan)
{
    expect_late_job_known(10);
}

TEST(an_overflow_during_a_heartbeat_creates_no_orphan)
{
    expect_late_job_known(30);
}

TEST(an_older_heartbeat_that_is_reconciled_last_creates_no_orphan)
{
    struct claimed_set given = {0};
    add(&given, 1, 1, 25);
    assert_int_equal(find(&given, 30, (const uint64_t[]){1, 0}), 1);
    assert_int_equal(find(&given, 20, (const uint64_t[]){0}), 0);
    assert_int_equal(find(&given, 40, (const uint64_t[]){1, 0}), 1);
    claimed_set_release(&given);
}
