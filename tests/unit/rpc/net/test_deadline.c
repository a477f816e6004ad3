/* test_deadline.c - Tests on the virtual clock that any number of deadlines fire promptly and
 * never early. */
#include <stdlib.h>
#include <unistd.h>

#include "rpc/net/deadline.h"
#include "tests/support/test.h"
#include "tests/support/use_virtual_clock.h"

#define TICK_MS 4u

static uv_loop_t loop;
static struct deadlines deadlines;
static bool closed;

struct item {
    struct deadline deadline;
    struct item *other; /* cancelled when this one is due */
    uint32_t again_ms;  /* armed again, once */
    uint64_t fired_at_ms;
    uint32_t fired_count;
};

static void on_closed(struct deadlines *ignored)
{
    (void)ignored;
    closed = true;
}

static void on_due(struct deadline *deadline)
{
    struct item *item = RING_OWNER(deadline, struct item, deadline);
    assert_false(deadline_is_armed(deadline));
    item->fired_count++;
    item->fired_at_ms = uv_now(&loop);
    assert_true(item->fired_at_ms >= deadline->due_ms);
    if (item->other != NULL) deadline_cancel(&item->other->deadline);
    if (item->again_ms > 0) {
        uint32_t again_ms = item->again_ms;
        item->again_ms = 0;
        deadline_arm(&deadlines, deadline, again_ms);
    }
}

static int set_up(void **state)
{
    (void)state;
    closed = false;
    assert_int_equal(uv_loop_init(&loop), 0);
    deadlines_init(&deadlines, &loop, TICK_MS);
    uv_update_time(&loop);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    deadlines_close(&deadlines, on_closed);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(closed);
    assert_int_equal(uv_loop_close(&loop), 0);
    return 0;
}

static void item_init(struct item *item)
{
    *item = (struct item){.fired_count = 0};
    deadline_init(&item->deadline, on_due);
}

TEST(deadlines_are_due_in_time_and_the_loop_ends_with_them)
{
    static const uint32_t after_ms[] = {0, 1, 4, 5, 30, 60, 12, 60};
    struct item items[sizeof(after_ms) / sizeof(*after_ms)];
    for (size_t i = 0; i < sizeof(items) / sizeof(*items); i++) {
        item_init(&items[i]);
        deadline_arm(&deadlines, &items[i].deadline, after_ms[i]);
        assert_true(deadline_is_armed(&items[i].deadline));
    }
    uint64_t start_ms = uv_now(&loop);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    for (size_t i = 0; i < sizeof(items) / sizeof(*items); i++) {
        assert_int_equal(items[i].fired_count, 1);
        assert_true(items[i].fired_at_ms >= start_ms + after_ms[i]);
        assert_true(items[i].fired_at_ms <= start_ms + after_ms[i] + TICK_MS);
    }
}

TEST(a_deadline_longer_than_the_wheel_waits_for_its_turn)
{
    struct item far;
    struct item near;
    uint32_t far_ms = DEADLINE_SLOTS * TICK_MS + 50;
    item_init(&far);
    item_init(&near);
    deadline_arm(&deadlines, &far.deadline, far_ms);
    deadline_arm(&deadlines, &near.deadline, 50); /* the same slot */
    uint64_t start_ms = uv_now(&loop);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(far.fired_at_ms >= start_ms + far_ms);
    assert_true(near.fired_at_ms < far.fired_at_ms);
}

/* What is in a slot is looked at when its tick is over, and so would a million idle requests be, again and again. */
TEST(what_is_far_away_stands_in_no_slot)
{
    enum { COUNT = 100 };
    struct item items[COUNT];
    uint32_t turn_ms = DEADLINE_SLOTS * TICK_MS;
    for (uint32_t i = 0; i < COUNT; i++) {
        item_init(&items[i]);
        deadline_arm(&deadlines, &items[i].deadline, turn_ms * (2 + i * 5));
    }
    for (uint32_t i = 0; i < DEADLINE_SLOTS; i++) {
        assert_true(ring_is_empty(&deadlines.slots[i]));
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        deadline_cancel(&items[i].deadline);
    }
}

/* More than a turn of the wheel goes by in one go. */
TEST(a_loop_that_stood_still_catches_up_at_once)
{
    enum { COUNT = 64 };
    struct item items[COUNT];
    uint32_t stall_ms = DEADLINE_SLOTS * 3 / 2;
    deadlines_close(&deadlines, on_closed);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    deadlines_init(&deadlines, &loop, 1);
    uv_update_time(&loop);
    for (uint32_t i = 0; i < COUNT; i++) {
        item_init(&items[i]);
        deadline_arm(&deadlines, &items[i].deadline, stall_ms * i * 2 / COUNT);
    }
    (void)usleep(stall_ms * 1000);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    for (uint32_t i = 0; i <= COUNT / 2; i++) {
        assert_int_equal(items[i].fired_count, 1);
    }
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    for (uint32_t i = 0; i < COUNT; i++) {
        assert_int_equal(items[i].fired_count, 1);
        assert_true(items[i].fired_at_ms >= items[i].deadline.due_ms);
    }
}

TEST(arming_again_moves_it_and_cancelling_ends_it)
{
    struct item moved;
    struct item cancelled;
    item_init(&moved);
    item_init(&cancelled);
    deadline_arm(&deadlines, &moved.deadline, 5);
    deadline_arm(&deadlines, &cancelled.deadline, 5);
    deadline_arm(&deadlines, &moved.deadline, 40);
    deadline_cancel(&cancelled.deadline);
    deadline_cancel(&cancelled.deadline);
    uint64_t start_ms = uv_now(&loop);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(cancelled.fired_count, 0);
    assert_int_equal(moved.fired_count, 1);
    assert_true(moved.fired_at_ms >= start_ms + 40);
}

TEST(a_shorter_deadline_is_not_kept_waiting_by_a_longer_one)
{
    struct item longer;
    struct item shorter;
    uint32_t longer_ms = (DEADLINE_SLOTS - 10) * TICK_MS; /* in this turn of the wheel */
    item_init(&longer);
    item_init(&shorter);
    shorter.other = &longer;
    deadline_arm(&deadlines, &longer.deadline, longer_ms);
    deadline_arm(&deadlines, &shorter.deadline, 20);
    uint64_t start_ms = uv_now(&loop);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(shorter.fired_at_ms < start_ms + longer_ms);
    assert_int_equal(shorter.fired_count, 1);
    assert_int_equal(longer.fired_count, 0);
}

TEST(a_callback_may_cancel_its_neighbour_and_arm_itself)
{
    struct item first;
    struct item second;
    item_init(&first);
    item_init(&second);
    first.other = &second;
    first.again_ms = 10;
    deadline_arm(&deadlines, &first.deadline, 8);
    deadline_arm(&deadlines, &second.deadline, 8);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(first.fired_count, 2);
    assert_int_equal(second.fired_count, 0);
}

TEST(many_deadlines_moved_often_are_each_due_once)
{
    enum { COUNT = 5000, ROUNDS = 20 };
    struct item *items = calloc(COUNT, sizeof(*items));
    assert_non_null(items);
    for (size_t i = 0; i < COUNT; i++)
        item_init(&items[i]);
    for (size_t round = 0; round < ROUNDS; round++) {
        for (size_t i = 0; i < COUNT; i++) {
            uint32_t after_ms = (uint32_t)((i * 7 + round * 13) % 200);
            deadline_arm(&deadlines, &items[i].deadline, after_ms);
        }
    }
    assert_int_equal(deadlines.armed_count, COUNT);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    for (size_t i = 0; i < COUNT; i++)
        assert_int_equal(items[i].fired_count, 1);
    assert_int_equal(deadlines.armed_count, 0);
    free(items);
}

EACH_TEST_WITH(set_up, tear_down)
