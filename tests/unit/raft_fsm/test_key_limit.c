/* test_key_limit.c - Tests that the limit on timed keys leaves capacity for other work. */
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

/* Completes the first available job, which is job @n, and returns the stored result. */
static struct kth_bytes complete_with_large_result(struct fixture *fx, uint64_t n)
{
    static const uint8_t result[KTH_RESULT_MAX];
    const struct finish_item item = {.id = fx_id(n),
                                     .token = fx_claim_one(fx, 1, n),
                                     .result = slice_of(result, sizeof(result))};
    command_encode_complete(fx_next(fx), &item, 1);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx_state(fx, n), KTH_JOB_COMPLETED);
    return fx_job(fx, n)->result;
}

static enum kth_status enqueue_with_key(struct fixture *fx, uint64_t n, char key)
{
    struct buffer options;
    const struct job_spec spec = job_with(n, (const char[]){key, '\0'}, false, &options);
    enum kth_status status = fx_enqueue_spec(fx, &spec);
    buffer_release(&options);
    return status;
}

/* Completes a backlog of 24 timed keys, whose results would take 150% of the limit. */
static struct fixture *complete_backlog(uint32_t level, uint64_t results_kept)
{
    struct fsm_options limits;
    fsm_options_init(&limits);
    limits.state_bytes_max = (uint64_t)16 * KTH_RESULT_MAX;
    struct fixture *fx = fixture_new(&limits);
    command_encode_level(fx_next(fx), &(struct command_level){.level = level});
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)fx_open(fx, 1);
    for (uint64_t n = 1; n <= 24; n++) {
        assert_int_equal(enqueue_with_key(fx, n, (char)('a' + n)), KTH_OK);
    }
    for (uint64_t n = 1; n <= 24; n++) {
        const struct kth_bytes result = complete_with_large_result(fx, n);
        assert_int_equal(result.size == KTH_RESULT_MAX, n <= results_kept);
        if (n > results_kept) assert_memory_equal(result.data, "{\"kathikon_dropped_result\":", 27);
    }
    return fx;
}

TEST(the_results_of_timed_keys_are_dropped_before_they_stop_other_work)
{
    struct fixture *fx = complete_backlog(FEATURE_KEPT_KEYS, 13);
    assert_int_equal(enqueue_with_key(fx, 30, 'a' + 24), KTH_ERR_DUPLICATE);
    assert_int_equal(fx_enqueue(fx, 31), KTH_OK);
    assert_int_equal(complete_with_large_result(fx, 31).size, KTH_RESULT_MAX);
    fixture_free(fx);
}

TEST(the_errors_of_timed_keys_are_dropped_before_they_stop_other_work)
{
    static char reason[KTH_REASON_MAX + 1];
    const uint64_t count = 24;
    struct fsm_options limits;
    fsm_options_init(&limits);
    limits.state_bytes_max = (uint64_t)20 * KTH_REASON_MAX;
    struct fixture *fx = fixture_new(&limits);
    memset(reason, 'x', KTH_REASON_MAX);
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_KEPT_KEYS});
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)fx_open(fx, 1);
    for (uint64_t n = 1; n <= count; n++) {
        assert_int_equal(enqueue_with_key(fx, n, (char)('a' + n)), KTH_OK);
    }
    for (uint64_t n = 1; n <= count; n++) {
        struct finish_item item = {.id = fx_id(n), .token = fx_claim_one(fx, 1, n)};
        assert_int_equal(fx_fail(fx, n, item.token, reason), KTH_OK);
        command_encode_complete_late(fx_next(fx), &item, 1);
        assert_int_equal(fx_apply(fx), KTH_OK);
        assert_int_equal(fx_state(fx, n), KTH_JOB_COMPLETED);
    }
    assert_int_equal(fx_job(fx, 1)->error_count, 1);
    assert_int_equal(fx_job(fx, count)->error_count, 0);
    assert_int_equal(fx_job(fx, count)->errors_dropped, 1);
    assert_int_equal(fx_job(fx, count)->history_count, 0);
    assert_int_equal(fx_enqueue(fx, 31), KTH_OK);
    fixture_free(fx);
}

TEST(no_result_is_dropped_at_level_9)
{
    fixture_free(complete_backlog(9, 24));
}
