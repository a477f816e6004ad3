/* test_clock_lead.c - Tests the stored form of a wall clock that is ahead, and the run time that a
 * dump gives a converted job. */
#include <stdlib.h>

#include "raft_fsm/command/job_export.h"
#include "tests/support/golden.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define HOUR_MS UINT64_C(3600000)

static void set_lead_end(struct fixture *fx, uint64_t end_ms)
{
    command_encode_clock_lead(fx_next(fx), &(struct command_clock_lead){.end_ms = end_ms});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

static uint64_t exported_run_ms(struct fixture *fx)
{
    struct slice body;
    struct job_export export;
    command_encode_query_export(fx_query(fx), &(struct query_export){.id = fx_id(1)});
    assert_int_equal(fx_ask(fx, &body), KTH_OK);
    assert_int_equal(job_export_decode(body, &export), KTH_OK);
    return export.job.available_at_ms;
}

TEST(a_dump_keeps_a_conversion_only_while_the_clock_is_ahead)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(1);
    spec.schedule_at_ms = START_MS + HOUR_MS;
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_CLOCK_LEAD});
    assert_int_equal(fx_apply(fx), KTH_OK);
    set_lead_end(fx, spec.schedule_at_ms + 32 * HOUR_MS);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(exported_run_ms(fx), spec.schedule_at_ms + 2 * HOUR_MS);
    set_lead_end(fx, START_MS); /* The leader's clock was merely behind. */
    assert_int_equal(exported_run_ms(fx), spec.schedule_at_ms);
}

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

EACH_TEST_WITH(fixture_setup, fixture_teardown)
