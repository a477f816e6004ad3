

#include "raft_fsm/base/containers/timer_heap.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define SLOTS 5000u

struct heaps {
    struct chunks side; /* uint32_t for each slot */
    struct timer_heap heap;
};

static int setup(void **state)
{
    static struct heaps heaps;
    chunks_init(&heaps.side, sizeof(uint32_t));
    chunks_ensure(&heaps.side, SLOTS);
    timer_heap_init(&heaps.heap, &heaps.side, 0);
    *state = &heaps;
    return 0;
}

static int teardown(void **state)
{
    struct heaps *heaps = *state;
    timer_heap_release(&heaps->heap);
    chunks_release(&heaps->side);
    return 0;
}

static void add(struct heaps *heaps, uint32_t slot, uint64_t due)
{
    struct timer timer = {.due = due, .seq = SLOTS - slot, .slot = slot};
    timer_heap_add(&heaps->heap, &timer);
    assert_true(timer_heap_contains(&heaps->heap, &timer));
}

/* Takes all out; they must come by (due, seq). */
static uint32_t drain(struct heaps *heaps)
{
    uint32_t count = 0;
    struct timer before = {.due = 0};
    while (heaps->heap.count > 0) {
        struct timer first = *timer_heap_first(&heaps->heap);
        assert_int_equal(timer_heap_due(&heaps->heap), first.due);
        assert_true(first.due > before.due || (first.due == before.due && first.seq > before.seq));
        timer_heap_remove(&heaps->heap, first.slot);
        assert_false(timer_heap_contains(&heaps->heap, &first));
        before = first;
        count++;
    }
    return count;
}

TEST(an_empty_heap_is_never_due)
{
    struct heaps *heaps = *state;
    assert_null(timer_heap_first(&heaps->heap));
    assert_int_equal(timer_heap_due(&heaps->heap), UINT64_MAX);
}

TEST(timers_come_by_due_time_and_then_by_seq)
{
    struct heaps *heaps = *state;
    struct prng prng;
    prng_init(&prng, 1);
    for (uint32_t slot = 0; slot < SLOTS; slot++) {
        add(heaps, slot, 1 + prng_below(&prng, 200)); /* many ties */
    }
    assert_int_equal(drain(heaps), SLOTS);
}

TEST(moved_and_removed_timers_leave_the_rest_in_order)
{
    struct heaps *heaps = *state;
    struct prng prng;
    uint32_t left = 0;
    prng_init(&prng, 2);
    for (uint32_t slot = 0; slot < SLOTS; slot++) {
        add(heaps, slot, 1 + prng_below(&prng, 100000));
    }
    for (uint32_t slot = 0; slot < SLOTS; slot++) {
        uint64_t draw = prng_below(&prng, 3);
        if (draw == 0) {
            timer_heap_remove(&heaps->heap, slot);
            continue;
        }
        left++;
        if (draw == 1) timer_heap_move(&heaps->heap, slot, 1 + prng_below(&prng, 100000));
    }
    assert_int_equal(drain(heaps), left);
}

TEST(removing_what_is_not_there_is_a_bug_of_the_caller)
{
    struct heaps *heaps = *state;
    add(heaps, 1, 5);
    expect_assert_failure(timer_heap_remove(&heaps->heap, 2));
    struct timer again = {.due = 6, .slot = 1};
    expect_assert_failure(timer_heap_add(&heaps->heap, &again));
}

EACH_TEST_WITH(setup, teardown)
