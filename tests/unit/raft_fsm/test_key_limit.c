/* test_key_limit.c - Tests the rejection of timed keys within a bulk request, and its report. */
#include "raft_fsm/command/job_rules.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define JOBS_MAX 8u

static struct job_spec job_with(uint64_t n, const char *key, bool is_ordered,
                                struct buffer *options)
{
    struct job_spec spec = fx_spec(n);
    buffer_init(options, KTH_OPTIONS_MAX);
    if (key != NULL) {
        const struct job_unique unique = {
            .key = slice_text(key), .until = KTH_UNIQUE_SPAN, .span_ms = 86400000};
        job_unique_put(options, &unique);
    }
    if (is_ordered) {
        job_group_put(options, &(struct job_group){.key = slice_text("g"), .ordered = true});
    }
    spec.options = buffer_slice(options);
    return spec;
}

TEST(no_ordered_job_overtakes_a_rejected_key_but_other_jobs_are_stored)
{
    static const char *const keys[] = {"a", "b", "c", "d", "e", "f", "g", "h", NULL, NULL};
    struct buffer options[10];
    struct job_spec jobs[10];
    struct fsm_options limits;
    fsm_options_init(&limits);
    limits.jobs_max = JOBS_MAX;
    struct fixture *fx = fixture_new(&limits);
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_KEPT_KEYS});
    assert_int_equal(fx_apply(fx), KTH_OK);
    for (uint32_t i = 0; i < 10; i++) {
        jobs[i] = job_with(i + 1, keys[i], i < 9, &options[i]);
    }
    command_encode_enqueue(fx_next(fx), jobs, 10);
    assert_int_equal(fx_apply(fx), KTH_OK);
    for (uint32_t i = 0; i < 10; i++) {
        assert_int_equal(fx_item(fx, i).status, i == 7 || i == 8 ? KTH_ERR_LIMIT : KTH_OK);
        buffer_release(&options[i]);
    }
    assert_int_equal(fsm_keys_percent(fx->fsm), 117); /* Seven keys, where six are 75%. */
    fixture_free(fx);
}
