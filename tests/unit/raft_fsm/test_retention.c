/* test_retention.c - Tests the retention behavior that scenarios cannot express: the cost of large
 * batches, and the counters. */
#include "raft_fsm/command/job_options.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define BATCH UINT32_MAX

static void set_level(struct fixture *fx, uint32_t level)
{
    command_encode_level(fx_next(fx), &(struct command_level){.level = level});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

/* Returns a state at level 5 with an open batch that has a callback job and completed @members. */
static struct fixture *with_batch(uint32_t members, uint32_t jobs_max)
{
    struct fsm_options options;
    struct buffer bytes;
    const struct kth_id id = fx_id(BATCH);
    struct job_spec spec = fx_spec(1);
    fsm_options_init(&options);
    options.jobs_max = jobs_max;
    struct fixture *fx = fixture_new(&options);
    fx->unchecked = true;
    set_level(fx, 5);
    (void)fx_open(fx, 1);
    buffer_init(&bytes, 1024);
    schedule_job_encode(&bytes, &spec);
    const struct command_batch_open open = {.id = id, .job = buffer_slice(&bytes)};
    command_encode_batch_open(fx_next(fx), &open);
    assert_int_equal(fx_apply(fx), KTH_OK);
    buffer_clear(&bytes);
    job_option_put(&bytes, JOB_OPTION_BATCH, slice_of(id.bytes, KTH_ID_BYTES));
    spec.options = buffer_slice(&bytes);
    for (uint32_t n = 1; n <= members; n++) {
        spec.id = fx_id(n);
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
        assert_int_equal(fx_complete(fx, n, fx_claim_one(fx, 1, n)), KTH_OK);
    }
    buffer_release(&bytes);
    return fx;
}

/* Applies the gathered command and all due ticks, and asserts that the work of each is bounded. */
static void apply_in_small_steps(struct fixture *fx)
{
    uint64_t steps = fsm_steps(fx->fsm);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_in_range(fsm_steps(fx->fsm) - steps, 0, 20);
    for (unsigned ticks = 0; fsm_due_wall_ms(fx->fsm) <= fx->wall_ms; ticks++) {
        steps = fsm_steps(fx->fsm);
        assert_in_range(fx_tick(fx), 1, KTH_TICK_WORK_MAX);
        assert_in_range(fsm_steps(fx->fsm) - steps, 0, 5 * KTH_TICK_WORK_MAX);
        assert_in_range(ticks, 0, 5000);
    }
    fx_check(fx);
}

TEST(a_large_batch_is_pinned_and_released_in_bounded_ticks)
{
    const uint32_t members = 20000;
    const struct kth_id id = fx_id(BATCH);
    struct fixture *fx = with_batch(members, 4 * members);
    command_encode_batch_id(fx_next(fx), COMMAND_BATCH_CLOSE, &id);
    apply_in_small_steps(fx);
    fx_pass(fx, 2 * KTH_RETENTION_MS);
    command_encode_level(fx_next(fx), &(struct command_level){.level = 6});
    apply_in_small_steps(fx);
    assert_int_equal(fsm_usage(fx->fsm).used[USAGE_JOBS][USAGE_PINNED], members);
    command_encode_cancel(fx_next(fx), &(struct command_cancel){.id = batch_job_id(&id)});
    apply_in_small_steps(fx);
    assert_int_equal(fx_stats(fx).tombstones, members);
    assert_int_equal(fsm_usage(fx->fsm).evicted.jobs, 0);
    fixture_free(fx);
}

TEST(pinned_jobs_that_do_not_fit_are_counted_and_go_oldest_first)
{
    struct fixture *fx = with_batch(86, 100);
    uint64_t finished_ms = fx->wall_ms;
    set_level(fx, 6);
    fx_pass(fx, KTH_COMPLETED_MS_MIN);
    (void)fx_tick(fx);
    fx_reload(fx);
    const struct usage usage = fsm_usage(fx->fsm);
    assert_int_equal(usage.used[USAGE_JOBS][USAGE_PINNED], 75);
    assert_int_equal(usage.used[USAGE_JOBS][USAGE_HISTORY], 6); /* Not classified yet. */
    assert_int_equal(usage.evicted.jobs, 5);
    assert_int_equal(usage.evicted.pinned_jobs, 5);
    assert_int_equal(usage.evicted.finished_ms, finished_ms);
    assert_int_equal(fx_state(fx, 5), 0);
    assert_int_equal(fx_state(fx, 6), KTH_JOB_COMPLETED);
    fixture_free(fx);
}

TEST(a_timed_key_is_reported_as_pinned_for_exactly_its_period)
{
    struct fixture *fx = with_batch(0, 100);
    struct job_spec spec = fx_spec(1);
    struct buffer options;
    set_level(fx, 6);
    buffer_init(&options, 1024);
    job_unique_put(
        &options,
        &(struct job_unique){.until = KTH_UNIQUE_SPAN, .span_ms = 5000, .key = slice_text("k")});
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_complete(fx, 1, fx_claim_one(fx, 1, 1)), KTH_OK);
    assert_int_equal(fsm_usage(fx->fsm).used[USAGE_JOBS][USAGE_PINNED], 1);
    fx_pass(fx, 5000);
    assert_int_equal(fx_tick(fx), 1);
    assert_int_equal(fsm_usage(fx->fsm).used[USAGE_JOBS][USAGE_HISTORY], 1);
    buffer_release(&options);
    fixture_free(fx);
}
