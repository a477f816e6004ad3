/* test_waiters.c - Tests the queues of waiting claims and their deadlines against a naive list. */

#include "node/replica/blocking/waiters.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define COUNT_MAX 64u

static struct waiters waiters;
static struct proposal proposals[COUNT_MAX];

static int setup(void **state)
{
    (void)state;
    waiters_init(&waiters, COUNT_MAX, 1);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    struct waiter *waiter;
    struct waiter_queue *queue;
    while ((queue = waiters_take_hot(&waiters)) != NULL) {
        waiters_clear_hot(&waiters, queue);
    }
    while ((waiter = waiters_first_idle(&waiters)) != NULL) {
        waiters_remove(&waiters, waiter);
    }
    waiters_release(&waiters);
    return 0;
}

static struct waiter *add(size_t number, uint64_t deadline_ms, const char *a, const char *b)
{
    struct command_claim claim = {.claim_no = number + 1, .count_max = 1, .queue_count = 1};
    claim.queues[0] = slice_text(a);
    if (b != NULL) claim.queues[claim.queue_count++] = slice_text(b);
    struct buffer bytes;
    struct command command;
    buffer_init(&bytes, 4096);
    claim.session.bytes[0] = 1;
    command_encode_claim(&bytes, &claim);
    assert_int_equal(command_decode(buffer_slice(&bytes), &command, NULL), KTH_OK);
    struct waiter *waiter = waiters_add(&waiters, &proposals[number], buffer_slice(&bytes),
                                        &command.claim, deadline_ms);
    buffer_release(&bytes); /* it keeps a copy */
    waiters_idle(&waiters, waiter, 0);
    waiters_arm(&waiters, waiter);
    return waiter;
}

static struct waiter *first_of(const char *queue)
{
    const struct wait_list *list =
        waiters_list_find(waiters_queue_find(&waiters, slice_text(queue)), 0);
    return list == NULL ? NULL : waiters_list_first(list);
}

TEST(who_came_first_stands_first_in_each_of_its_lines)
{
    struct waiter *one = add(0, 10, "a", "b");
    struct waiter *two = add(1, 10, "b", NULL);
    assert_ptr_equal(first_of("a"), one);
    assert_ptr_equal(first_of("b"), one);
    waiters_propose(&waiters, one, NULL);
    assert_null(first_of("a"));
    assert_ptr_equal(first_of("b"), two);
    waiters_idle(&waiters, one, 0); /* and comes back */
    assert_ptr_equal(first_of("b"), one);
    assert_true(slice_equal(one->claim.queues[1], slice_text("b")));
}

TEST(the_earliest_deadline_is_first_and_then_the_earliest_arrival)
{
    struct waiter *late = add(0, 30, "a", NULL);
    struct waiter *early = add(1, 10, "a", NULL);
    struct waiter *same = add(2, 10, "a", NULL);
    assert_int_equal(waiters_deadline_ms(&waiters), 10);
    assert_null(waiters_expired(&waiters, 9));
    assert_ptr_equal(waiters_expired(&waiters, 30), early);
    waiters_remove(&waiters, early);
    assert_ptr_equal(waiters_expired(&waiters, 30), same);
    waiters_propose(&waiters, same, NULL); /* its claim is out: its result comes first */
    assert_ptr_equal(waiters_expired(&waiters, 30), late);
    waiters_remove(&waiters, same);
}

TEST(a_queue_is_forgotten_when_nobody_waits_and_nothing_is_out)
{
    struct waiter *one = add(0, 10, "a", NULL);
    waiters_wake(&waiters, slice_text("a"));
    waiters_wake(&waiters, slice_text("nobody"));
    struct waiter_queue *queue = waiters_take_hot(&waiters);
    assert_null(waiters_take_hot(&waiters));
    waiters_propose(&waiters, one, queue);
    assert_int_equal(queue->outstanding, 1);
    waiters_clear_hot(&waiters, queue);
    assert_int_equal(waiters.queue_count, 1);
    waiters_remove(&waiters, one);
    assert_int_equal(waiters.queue_count, 0);
}

TEST(rechecks_come_in_the_order_of_entries)
{
    struct waiter *one = add(0, 10, "a", NULL);
    struct waiter *two = add(1, 10, "a", NULL);
    waiters_recheck_after(&waiters, one, 4);
    waiters_recheck_after(&waiters, two, 5);
    assert_null(waiters_take_recheck(&waiters, 3));
    assert_ptr_equal(waiters_take_recheck(&waiters, 4), one);
    assert_null(waiters_take_recheck(&waiters, 4));
    waiters_remove(&waiters, two);
    assert_null(waiters_take_recheck(&waiters, 9));
}

TEST(lines_agree_with_a_naive_list)
{
    struct waiter *by_number[COUNT_MAX] = {NULL}; /* in the order of arrival */
    size_t count = 0;
    struct prng prng;
    prng_init(&prng, 42);
    for (int step = 0; step < 20000; step++) {
        size_t i = (size_t)prng_below(&prng, COUNT_MAX);
        if (i >= count) {
            if (count < COUNT_MAX && !waiters_is_full(&waiters)) {
                by_number[count] = add(count, prng_below(&prng, 50), "q", NULL);
                count++;
            }
        } else if (prng_percent(&prng, 20)) {
            waiters_remove(&waiters, by_number[i]);
            for (size_t j = i; j + 1 < count; j++) {
                by_number[j] = by_number[j + 1];
            }
            count--;
        } else if (by_number[i]->proposed) {
            waiters_idle(&waiters, by_number[i], 0);
            waiters_arm(&waiters, by_number[i]);
        } else {
            waiters_propose(&waiters, by_number[i], NULL);
        }
        struct waiter *first = NULL;
        struct waiter *soonest = NULL;
        for (size_t j = 0; j < count; j++) {
            if (by_number[j]->proposed) continue;
            if (first == NULL) first = by_number[j];
            if (soonest == NULL || by_number[j]->deadline.due_ms < soonest->deadline.due_ms) {
                soonest = by_number[j];
            }
        }
        assert_ptr_equal(first_of("q"), first);
        assert_ptr_equal(waiters_expired(&waiters, UINT64_MAX), soonest);
    }
    for (size_t j = 0; j < count; j++) {
        waiters_remove(&waiters, by_number[j]);
    }
}

EACH_TEST_WITH(setup, teardown)
