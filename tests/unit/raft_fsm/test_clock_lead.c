/* test_clock_lead.c - Tests the stored form of a wall clock that is ahead. */
#include <stdlib.h>

#include "tests/support/golden.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

EACH_TEST_WITH(fixture_setup, fixture_teardown)

TEST(a_golden_snapshot_keeps_when_real_time_catches_up)
{
    const char *name = "state/clock_lead.hex";
    const struct command_clock_lead lead = {.end_ms = 0x414243444546};
    struct fixture *fx = *state;
    struct buffer bytes;
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_CLOCK_LEAD});
    command_encode_clock_lead(fx_next(fx), &lead);
    assert_int_equal(fx_apply(fx), KTH_OK);
    buffer_init(&bytes, 1u << 20);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread */
    if (getenv("KTH_GOLDEN_WRITE") != NULL) {
        fx_snapshot(fx->fsm, &bytes);
        (void)golden_equal(name, buffer_slice(&bytes));
        buffer_clear(&bytes);
    }
    assert_true(golden_load(name, &bytes));
    struct fsm *restored = fx_restore(NULL, buffer_slice(&bytes));
    assert_int_equal(fsm_clock_lead_end_ms(restored), lead.end_ms);
    assert_int_equal(fsm_digest(restored), fsm_digest(fx->fsm));
    fsm_free(restored);
    buffer_release(&bytes);
}
