/* test_weights.c - Tests that weighted claims stay within 5% of their shares and starve no queue
 * (case C39). */

#include "raft_fsm/queue/weights.h"
#include "tests/support/test.h"

#define COUNT 4u

TEST(c39_weights_hold_within_five_percent_over_ten_thousand_jobs)
{
    static const uint16_t weights[COUNT] = {5, 2, 1, 1000};
    struct weighted_queue turns[COUNT];
    uint64_t given[COUNT] = {0};
    uint64_t sum = 0;
    for (uint32_t i = 0; i < COUNT; i++) {
        turns[i] = (struct weighted_queue){.weight = weights[i], .served = i * 77};
        sum += weights[i];
    }
    for (uint32_t i = 0; i < 100800; i++) {
        given[weights_pick(turns, COUNT)]++;
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        uint64_t fair = 100800u * (uint64_t)weights[i] / sum;
        assert_true(given[i] * 100 >= fair * 95 - 100);
        assert_true(given[i] * 100 <= fair * 105 + 100);
    }
}

/* However far the others were served before, an idle queue has its turn at once, and gives way
 * again after no more jobs than one of the least weight is worth. */
TEST(a_queue_that_was_idle_neither_waits_nor_takes_over)
{
    static const uint64_t far[] = {0, 5, 1000000, 1ull << 40, 1ull << 62};
    for (uint32_t f = 0; f < sizeof far / sizeof far[0]; f++) {
        struct weighted_queue turns[2] = {{.weight = 3, .served = far[f]},
                                          {.weight = 1, .served = 0}};
        uint32_t row = 0;
        while (weights_pick(turns, 2) == 1) {
            row++;
        }
        assert_true(row <= 2);
        struct weighted_queue other[2] = {{.weight = 3, .served = 0},
                                          {.weight = 1, .served = far[f]}};
        row = 0;
        while (weights_pick(other, 2) == 0) {
            row++;
        }
        assert_true(row <= 4);
    }
}

TEST(nothing_changes_when_the_numbers_wrap)
{
    struct weighted_queue turns[2] = {{.weight = 1, .served = UINT64_MAX - 1500000},
                                      {.weight = 1, .served = UINT64_MAX - 1500001}};
    uint32_t given[2] = {0};
    for (uint32_t i = 0; i < 1000; i++) {
        given[weights_pick(turns, 2)]++;
    }
    assert_int_equal(given[0], 500);
    assert_int_equal(given[1], 500);
}
