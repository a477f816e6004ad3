/* test_usage.c - Tests the usage query. */
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

static struct fixture *at_level(uint32_t level)
{
    struct fsm_options options;
    fsm_options_init(&options);
    options.jobs_max = 100;
    struct fixture *fx = fixture_new(&options);
    command_encode_level(fx_next(fx), &(struct command_level){.level = level});
    assert_int_equal(fx_apply(fx), KTH_OK);
    return fx;
}

static struct usage_result usage_of(struct fixture *fx)
{
    struct buffer result;
    struct result_header header;
    struct usage_result usage;
    struct buffer *query = fx_query(fx);
    buffer_init(&result, 1024);
    command_encode_query_plain(query, QUERY_USAGE);
    fsm_query(fx->fsm, buffer_slice(query), NULL, &result);
    assert_int_equal(result_decode(buffer_slice(&result), &header), KTH_OK);
    assert_int_equal(usage_result_decode(header.body, &usage), KTH_OK);
    buffer_release(&result);
    return usage;
}

TEST(cancelled_jobs_are_needed_only_at_a_level_that_cannot_evict_them)
{
    for (uint32_t level = 5; level <= 6; level++) {
        struct fixture *fx = at_level(level);
        (void)fx_open(fx, 1);
        for (uint32_t n = 1; n <= 81; n++) {
            const struct job_spec spec = fx_spec(n);
            assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
            if (n <= 10) assert_int_equal(fx_complete(fx, n, fx_claim_one(fx, 1, n)), KTH_OK);
        }
        command_encode_cancel(fx_next(fx), &(struct command_cancel){.id = fx_id(81)});
        assert_int_equal(fx_apply(fx), KTH_OK);
        const struct usage_report report = usage_of(fx).report;
        assert_int_equal(report.limits[USAGE_JOBS].used, 81);
        assert_int_equal(report.limits[USAGE_JOBS].needed, level == 5 ? 71 : 70);
        assert_int_equal(usage_is_high(&report.limits[USAGE_JOBS]), level == 5);
        assert_int_equal(report.counts_evictions, level == 6);
        fixture_free(fx);
    }
}

TEST(open_batches_are_found_among_finished_ones)
{
    struct fixture *fx = at_level(6);
    uint64_t start_ms = fx->wall_ms;
    for (uint32_t n = 1; n <= 5; n++) {
        const struct kth_id id = fx_id(n);
        fx_pass(fx, 1000);
        command_encode_batch_open(fx_next(fx), &(struct command_batch_open){.id = id});
        if (n % 2 == 1) command_encode_batch_id(fx_next(fx), COMMAND_BATCH_CLOSE, &id);
        assert_int_equal(fx_apply(fx), KTH_OK);
    }
    const struct usage_result usage = usage_of(fx);
    assert_int_equal(usage.open_batches, 2);
    assert_int_equal(usage.oldest_open_ms, start_ms + 2000);
    assert_int_equal(usage.report.limits[USAGE_LIMIT_BATCHES].used, 5);
    assert_int_equal(usage.report.limits[USAGE_LIMIT_BATCHES].needed, 2);
    fixture_free(fx);
}
