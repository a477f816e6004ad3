/* test_majority_clock.c - Tests which wall clock the leader trusts. */

#include "node/replica/time/majority_clock.h"
#include "tests/support/test.h"

#define WALL_MS 1767225600000u
#define MONO_MS 5000000u
#define HOUR_MS 3600000

static const int64_t right = (int64_t)(WALL_MS - MONO_MS);

static struct majority_clock wall_of(int64_t jump_ms)
{
    struct majority_clock wall;
    majority_clock_init(&wall, WALL_MS, MONO_MS);
    majority_clock_update(&wall, WALL_MS + (uint64_t)jump_ms, MONO_MS);
    return wall;
}

/* How far the time that counts is ahead, with these clocks of the others. */
static int64_t ahead(const struct majority_clock *wall, const int64_t *others, uint32_t count,
                     uint32_t members)
{
    return (int64_t)(majority_clock_now_ms(wall, others, count, members, MONO_MS) - WALL_MS);
}

TEST(a_majority_counts_more_than_the_own_clock)
{
    const int64_t others[4] = {right + 10, right - 20, right + HOUR_MS, right - HOUR_MS};
    struct majority_clock wall = wall_of(HOUR_MS);
    assert_in_range(ahead(&wall, others, 2, 3) + 20, 0, 40);
    wall = wall_of(3);
    assert_int_equal(ahead(&wall, others, 2, 3), 3); /* it is its own that counts */
    assert_int_equal(ahead(&wall, others, 4, 5), 3);
    const int64_t wrong[2] = {right + HOUR_MS, right - HOUR_MS};
    assert_int_equal(ahead(&wall, wrong, 2, 3), 3);
    const int64_t later[2] = {right + HOUR_MS, right + HOUR_MS};
    assert_int_equal(ahead(&wall, later, 2, 3), HOUR_MS); /* so it is this one that is behind */
}

TEST(without_a_majority_a_jump_counts_after_a_minute)
{
    struct majority_clock wall = wall_of(HOUR_MS);
    const int64_t other = right;
    assert_int_equal(ahead(&wall, NULL, 0, 1), 0);
    assert_int_equal(ahead(&wall, &other, 1, 3) / 100, 0);
    uint64_t passed = 0;
    for (; majority_clock_now_ms(&wall, NULL, 0, 1, MONO_MS + passed) < WALL_MS + HOUR_MS;
         passed += 1000) {
        majority_clock_update(&wall, WALL_MS + HOUR_MS + passed, MONO_MS + passed);
        assert_true(passed <= CLOCK_JUMP_ACCEPT_MS);
    }
    assert_true(passed >= CLOCK_JUMP_ACCEPT_MS);
}

TEST(a_clock_that_jumps_to_and_fro_does_not_count)
{
    struct majority_clock wall = wall_of(0);
    for (uint64_t passed = 0; passed < 1000000; passed += 1000) {
        uint64_t jump = passed / 1000 % 2 * HOUR_MS;
        majority_clock_update(&wall, WALL_MS + passed + jump, MONO_MS + passed);
        assert_int_equal(majority_clock_now_ms(&wall, NULL, 0, 1, MONO_MS + passed),
                         WALL_MS + passed);
    }
}
