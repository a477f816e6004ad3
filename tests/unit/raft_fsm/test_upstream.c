/* test_upstream.c - Tests the cost and visibility of upstream results. Scenarios cover the rest. */
#include "raft_fsm/command/job_options.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define BATCH   1u
#define MEMBERS 10u
#define OTHERS  30000u

/* Job 100 + i is a member of the batch, in queue "a" or, if it is odd, in "b"; all have ended, and so has the batch. */
static struct kth_id end_batch(struct fixture *fx)
{
    struct buffer job;
    struct buffer options;
    const struct kth_id batch = fx_id(BATCH);
    const struct job_spec last = {.queue = slice_text("a"), .worker = slice_text("sum")};
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    buffer_init(&options, KTH_OPTIONS_MAX);
    schedule_job_encode(&job, &last);
    job_option_put(&options, JOB_OPTION_BATCH, slice_of(batch.bytes, KTH_ID_BYTES));
    command_encode_batch_open(fx_next(fx),
                              &(struct command_batch_open){.id = batch, .job = buffer_slice(&job)});
    assert_int_equal(fx_apply(fx), KTH_OK);
    for (uint64_t i = 0; i < MEMBERS; i++) {
        struct job_spec spec = fx_spec(100 + i);
        spec.queue = slice_text(i % 2 == 0 ? "a" : "b");
        spec.options = buffer_slice(&options);
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    command_encode_batch_id(fx_next(fx), COMMAND_BATCH_CLOSE, &batch);
    assert_int_equal(fx_apply(fx), KTH_OK);
    for (uint64_t i = 0; i < MEMBERS; i++) {
        assert_int_equal(fx_cancel(fx, 100 + i, 0), KTH_OK);
    }
    buffer_release(&job);
    buffer_release(&options);
    return batch_job_id(&batch);
}

static void ask(struct fixture *fx, const struct kth_id *job, const struct fsm_visibility *visible,
                struct before_result *before, uint16_t *rows)
{
    struct result_header header;
    struct reader reader;
    command_encode_batch_members(fx_query(fx), QUERY_BEFORE,
                                 &(struct batch_members){.id = *job, .limit = KTH_PAGE_MAX});
    buffer_clear(&fx->answer);
    fsm_query(fx->fsm, buffer_slice(&fx->query), visible, &fx->answer);
    assert_int_equal(result_decode(buffer_slice(&fx->answer), &header), KTH_OK);
    assert_int_equal(header.status, KTH_OK);
    assert_int_equal(before_result_decode(header.body, before), KTH_OK);
    reader_init(&reader, before->jobs);
    *rows = read_u16(&reader);
}

TEST(ten_members_take_one_page_however_many_other_jobs_there_are)
{
    struct fixture *fx = *state;
    struct before_result before;
    uint16_t rows;
    fx->unchecked = true;
    for (uint64_t n = 0; n < OTHERS; n++) {
        struct job_spec spec = fx_spec(1000 + n);
        command_encode_enqueue(fx_next(fx), &spec, 1);
        if (n % 1000 == 999) assert_int_equal(fx_apply(fx), KTH_OK);
    }
    const struct kth_id job = end_batch(fx);
    uint64_t steps = fsm_steps(fx->fsm);
    ask(fx, &job, NULL, &before, &rows);
    assert_int_equal(before.kind, BEFORE_BATCH);
    assert_int_equal(rows, MEMBERS);
    assert_true(before.gone == 0);
    assert_in_range(fsm_steps(fx->fsm) - steps, 1, 2 * MEMBERS);
}

static bool sees_a(const struct fsm_visibility *visible, struct slice name, uint8_t verbs)
{
    (void)visible;
    (void)verbs;
    return slice_equal(name, slice_text("a"));
}

/* The lease of a job opens no other queue. */
TEST(rows_of_queues_that_may_not_be_seen_are_missing)
{
    struct fixture *fx = *state;
    const struct fsm_visibility visible = {.sees = sees_a, .user = slice_text("ci")};
    struct before_result before;
    uint16_t rows;
    const struct kth_id job = end_batch(fx);
    ask(fx, &job, &visible, &before, &rows);
    assert_int_equal(rows, MEMBERS / 2);
    assert_true(before.gone == MEMBERS / 2);
}

static bool sees_b(const struct fsm_visibility *visible, struct slice name, uint8_t verbs)
{
    (void)visible;
    (void)verbs;
    return slice_equal(name, slice_text("b"));
}

/* Enqueues job @n to queue "b", with @original as the job that it repeats. */
static struct kth_id enqueue_rerun(struct fixture *fx, uint64_t n, const struct kth_id *original)
{
    struct buffer options;
    struct job_spec spec = fx_spec(n);
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_option_put(&options, JOB_OPTION_RERUN_OF, slice_of(original->bytes, KTH_ID_BYTES));
    spec.queue = slice_text("b");
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    buffer_release(&options);
    return spec.id;
}

TEST(a_rerun_does_not_show_the_batch_of_a_queue_that_may_not_be_seen)
{
    struct fixture *fx = *state;
    const struct fsm_visibility visible = {.sees = sees_b, .user = slice_text("ci")};
    struct before_result before;
    uint16_t rows;
    const struct kth_id completion_job = end_batch(fx);
    const struct kth_id job = enqueue_rerun(fx, 200, &completion_job);
    ask(fx, &job, NULL, &before, &rows);
    assert_int_equal(before.kind, BEFORE_BATCH);
    ask(fx, &job, &visible, &before, &rows);
    assert_int_equal(before.kind, BEFORE_JOBS);
    assert_int_equal(before.row.size, 0);
}

/* An empty answer would let the handler succeed with no results. */
TEST(a_completion_job_that_moved_to_another_queue_still_gets_the_visible_members)
{
    struct fixture *fx = *state;
    const struct fsm_visibility visible = {.sees = sees_b, .user = slice_text("ci")};
    struct before_result before;
    uint16_t rows;
    const struct kth_id job = end_batch(fx);
    command_encode_change(
        fx_next(fx),
        &(struct command_change){.id = job, .mask = CHANGE_QUEUE, .queue = slice_text("b")});
    assert_int_equal(fx_apply(fx), KTH_OK);
    ask(fx, &job, &visible, &before, &rows);
    assert_int_equal(before.kind, BEFORE_JOBS);
    assert_int_equal(rows, MEMBERS / 2);
    assert_true(before.gone == MEMBERS / 2);
}

static bool works_on_a(const struct fsm_visibility *visible, struct slice name, uint8_t verbs)
{
    return sees_a(visible, name, verbs) && (verbs & COMMAND_VERB_CLAIM) != 0;
}

TEST(the_worker_of_a_completion_job_sees_its_batch_without_permission_to_inspect)
{
    struct fixture *fx = *state;
    const struct fsm_visibility visible = {.sees = works_on_a, .user = slice_text("ci")};
    struct before_result before;
    uint16_t rows;
    const struct kth_id job = end_batch(fx);
    ask(fx, &job, &visible, &before, &rows);
    assert_int_equal(before.kind, BEFORE_BATCH);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
