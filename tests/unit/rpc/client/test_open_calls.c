/* test_open_calls.c - Tests the states of open calls: queued, backing off and in flight. */

#include "rpc/client/open_calls.h"
#include "tests/support/test.h"

#define COUNT 8u

static struct open_calls open;
static struct call calls[COUNT];

static bool prepare(struct call *call, uint64_t now_ms)
{
    (void)call;
    return now_ms > 0;
}

/* All in line; the first @slow_count may have to wait for their answers. Deadlines: 1000, 1001, ... */
static void begin(unsigned slow_count)
{
    open_calls_init(&open);
    for (unsigned i = 0; i < COUNT; i++) {
        call_init(&calls[i], 64);
        calls[i].deadline_ms = 1000 + i;
        if (i < slow_count) calls[i].prepare = prepare;
        assert_true(open_calls_add(&open, &calls[i]));
    }
}

static void end(void)
{
    for (unsigned i = 0; i < COUNT; i++) {
        if (call_is_open(&calls[i])) open_calls_remove(&open, &calls[i]);
        call_release(&calls[i]);
    }
    assert_int_equal(open_calls_count(&open), 0);
    assert_int_equal(open.leader_count, 0);
    open_calls_release(&open);
}

/* The index of the call that was sent; COUNT: none can be. */
static unsigned send_next(size_t sent_max, uint64_t now_ms)
{
    struct call *call = open_calls_next(&open, sent_max, now_ms);
    if (call == NULL) return COUNT;
    assert_true(open_calls_send(&open, call));
    assert_ptr_equal(open_calls_find(&open, call->request_id), call);
    return (unsigned)(call - calls);
}

TEST(calls_are_sent_in_their_order_as_far_as_there_is_room)
{
    begin(0);
    assert_int_equal(send_next(2, 1), 0);
    assert_int_equal(send_next(2, 1), 1);
    assert_int_equal(send_next(2, 1), COUNT);
    open_calls_remove(&open, &calls[0]);
    assert_null(open_calls_find(&open, calls[0].request_id));
    assert_int_equal(send_next(2, 1), 2);
    end();
}

TEST(calls_that_come_back_have_their_old_places_in_line)
{
    begin(0);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(send_next(COUNT, 1), i);
    }
    open_calls_return(&open, &calls[2], 0);
    assert_false(calls[2].maybe_applied);
    open_calls_return_all(&open); /* the connection is lost */
    assert_true(calls[0].maybe_applied && calls[1].maybe_applied && calls[3].maybe_applied);
    for (unsigned i = 0; i < COUNT; i++) {
        assert_int_equal(send_next(COUNT, 1), i);
    }
    end();
}

TEST(a_call_that_pauses_is_passed_by_until_its_pause_is_over)
{
    begin(0);
    assert_int_equal(send_next(COUNT, 1), 0);
    assert_int_equal(send_next(COUNT, 1), 1);
    assert_int_equal(open_calls_pause_ms(&open), UINT64_MAX);
    open_calls_return(&open, &calls[0], 60);
    open_calls_return(&open, &calls[1], 50);
    assert_int_equal(open_calls_pause_ms(&open), 50);
    assert_int_equal(send_next(COUNT, 49), 2);
    assert_int_equal(send_next(COUNT, 50), 1);
    assert_int_equal(send_next(COUNT, 50), 3);
    assert_int_equal(send_next(COUNT, 60), 0);
    end();
}

TEST(slow_calls_leave_a_quarter_of_the_places_to_others)
{
    begin(5);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(send_next(4, 1), i);
    }
    assert_int_equal(send_next(4, 1), 5);
    open_calls_remove(&open, &calls[5]);
    assert_int_equal(send_next(4, 1), 6);
    open_calls_remove(&open, &calls[1]);
    assert_int_equal(send_next(4, 1), 3);
    end();
}

TEST(a_call_is_overdue_wherever_it_stands)
{
    begin(0);
    assert_int_equal(send_next(COUNT, 1), 0);
    assert_int_equal(send_next(COUNT, 1), 1);
    open_calls_return(&open, &calls[1], 5000);
    for (unsigned i = 0; i < COUNT; i++) {
        assert_int_equal(open_calls_deadline_ms(&open), 1000 + i);
        assert_null(open_calls_overdue(&open, 999 + i));
        assert_ptr_equal(open_calls_overdue(&open, 1000 + i), &calls[i]);
        open_calls_remove(&open, &calls[i]);
    }
    assert_null(open_calls_overdue(&open, UINT64_MAX));
    end();
}

TEST(the_longest_time_that_is_left_is_told_as_far_as_it_matters)
{
    begin(0);
    assert_int_equal(open_calls_left_ms(&open, 900, 5000), 100 + COUNT - 1);
    assert_int_equal(open_calls_left_ms(&open, 900, 50), 50);
    open_calls_remove(&open, &calls[COUNT - 1]);
    assert_int_equal(open_calls_left_ms(&open, 900, 5000), 100 + COUNT - 2);
    end();
}
