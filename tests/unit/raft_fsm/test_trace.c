/* test_trace.c - Tests that a job's trace is returned only on request, because clients of
 * earlier releases cannot decode it. */
#include "raft_fsm/command/job_options.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define TRACE "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"

/* Job 1 has tags and a trace. */
static void enqueue_traced(struct fixture *fx)
{
    struct job_spec spec = fx_spec(1);
    struct buffer options;
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_TRACES});
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_option_put(&options, JOB_OPTION_TAGS, slice_text("\2eu"));
    job_option_put(&options, JOB_OPTION_TRACE, slice_text(TRACE));
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    buffer_release(&options);
}

static void assert_traced(struct slice options, bool traced)
{
    struct slice value;
    assert_true(job_option_has_tag(options, slice_text("eu")));
    assert_int_equal(job_option_find(options, JOB_OPTION_TRACE, &value), traced);
    if (traced) assert_true(slice_equal(value, slice_text(TRACE)));
    assert_int_equal(options.size, traced ? 7 + 4 + sizeof TRACE - 1 : 7);
}

TEST(a_claim_gives_it_to_who_asks_for_it)
{
    struct fixture *fx = *state;
    struct claimed_job job;
    enqueue_traced(fx);
    assert_int_equal(fx_open(fx, 9), 1);
    const struct command_claim claim = {
        .session = fx_id(9),
        .claim_no = 1,
        .count_max = 1,
        .queue_count = 1,
        .queues = {slice_text("default")},
    };
    for (unsigned i = 0; i < 4; i++) { /* the first gives the job, the others repeat it */
        struct buffer *command = fx_next(fx);
        struct reader body;
        command_encode_claim(command, &claim);
        if (i % 2 == 1) command->data[ENTRY_HEADER_BYTES + 6] = 2; /* its version */
        assert_int_equal(fx_apply(fx), KTH_OK);
        reader_init(&body, fx->result.body);
        assert_int_equal(read_u16(&body), 1);
        assert_true(claimed_job_next(&body, &job));
        assert_traced(job.options, i % 2 == 1);
    }
}

static void assert_shown(struct fixture *fx, bool traces, bool is_list)
{
    struct slice body;
    struct reader reader;
    struct kth_job job;
    if (traces) command_raise_version(&fx->query, COMMAND_VERSION_TRACED);
    assert_int_equal(fx_ask(fx, &body), KTH_OK);
    if (is_list) {
        reader_init(&reader, body);
        assert_int_equal(read_u16(&reader), 1);
        body = read_slice32(&reader);
    }
    assert_int_equal(kth_job_decode(body.data, body.size, &job), KTH_OK);
    assert_traced(slice_of(job.options.data, job.options.size), traces);
}

TEST(queries_show_it_to_who_asks_for_it)
{
    struct fixture *fx = *state;
    enqueue_traced(fx);
    for (unsigned i = 0; i < 2; i++) {
        const struct query_jobs jobs = {
            .queue = slice_text("default"), .state = KTH_JOB_AVAILABLE, .limit = 1};
        const struct query_search search = {
            .queue = slice_text("default"), .state = KTH_JOB_AVAILABLE, .limit = 1};
        command_encode_query_job(fx_query(fx), &(struct query_job){.id = fx_id(1)});
        assert_shown(fx, i == 1, false);
        command_encode_query_wait(fx_query(fx), &(struct query_wait){.id = fx_id(1)});
        assert_shown(fx, i == 1, false);
        command_encode_query_jobs(fx_query(fx), &jobs);
        assert_shown(fx, i == 1, true);
        command_encode_search(fx_query(fx), QUERY_SEARCH, &search);
        assert_shown(fx, i == 1, true);
    }
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
