/* test_retry_report.c - Tests that a retry's report counts the jobs that resume, and no job that stops
 * again. */
#include "raft_fsm/state/link_search.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/links.h"

enum { FIRST = 1, SECOND, NEEDS_FIRST, NEEDS_BOTH, LAST };

/* Discards FIRST, which stops its dependents, and then SECOND. */
static int setup(void **state)
{
    struct fixture *fx = fixture_new(NULL);
    command_encode_level(fx_next(fx), &(struct command_level){FSM_LEVEL});
    assert_int_equal(fx_apply(fx), KTH_OK);
    LINKS_ADD(fx, FIRST);
    LINKS_ADD(fx, SECOND);
    LINKS_ADD(fx, NEEDS_FIRST, .after = {FIRST});
    LINKS_ADD(fx, NEEDS_BOTH, .after = {FIRST, SECOND});
    links_fail(fx, "default", FIRST, FAIL_PERMANENT);
    links_fail(fx, "default", SECOND, FAIL_PERMANENT);
    *state = fx;
    return 0;
}

/* Appends a retry of job @n that asks for a report. */
static void put_retry(struct buffer *to, uint64_t n)
{
    command_encode_retry(to, &(struct command_retry){.id = fx_id(n), .reports = true});
}

static uint32_t resumed_in(struct slice body)
{
    struct moved_result moved;
    struct retry_report report;
    assert_int_equal(moved_report_decode(body, &moved, &report), KTH_OK);
    return report.resumed;
}

static uint32_t resumed_by(struct fixture *fx, uint64_t n)
{
    put_retry(fx_next(fx), n);
    assert_int_equal(fx_apply(fx), KTH_OK);
    return resumed_in(fx->result.body);
}

TEST(a_job_with_two_failed_dependencies_counts_at_the_second_retry)
{
    struct fixture *fx = *state;
    assert_int_equal(resumed_by(fx, FIRST), 1);
    assert_int_equal(fx_state(fx, NEEDS_BOTH), KTH_JOB_CANCELLED);
    assert_int_equal(resumed_by(fx, SECOND), 1);
}

TEST(a_job_counts_only_if_its_stopped_dependency_resumes_too)
{
    struct fixture *fx = *state;
    LINKS_ADD(fx, LAST, .after = {FIRST, NEEDS_FIRST});
    LINKS_ADD(fx, LAST + 1, .after = {FIRST, NEEDS_BOTH});
    assert_int_equal(resumed_by(fx, FIRST), 2);
    assert_int_equal(fx_state(fx, LAST), KTH_JOB_SCHEDULED);
    assert_int_equal(fx_state(fx, LAST + 1), KTH_JOB_CANCELLED);
}

TEST(a_retry_of_dead_letters_counts_a_job_that_needs_two_of_them_once)
{
    struct fixture *fx = *state;
    struct dead_result result;
    struct retry_report report;
    command_encode_dead(fx_next(fx),
                        &(struct command_dead){.action = DEAD_RETRY, .limit = 9, .reports = true});
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(dead_report_decode(fx->result.body, &result, &report), KTH_OK);
    assert_int_equal(report.resumed, 2);
}

TEST(a_list_of_retries_counts_no_job_that_it_retries_itself)
{
    struct fixture *fx = *state;
    struct buffer retries;
    struct reader results;
    buffer_init(&retries, KTH_COMMAND_BYTES_MAX);
    put_retry(&retries, FIRST);
    put_retry(&retries, SECOND);
    put_retry(&retries, NEEDS_FIRST);
    command_encode_actions(fx_next(fx),
                           &(struct command_actions){.commands = buffer_slice(&retries)});
    buffer_release(&retries);
    assert_int_equal(fx_apply(fx), KTH_OK);
    reader_init(&results, fx->result.body);
    assert_int_equal(resumed_in(action_result_next(&results).body), 1);
}

TEST(the_check_of_many_stopped_jobs_takes_bounded_steps)
{
    struct fixture *fx = *state;
    const struct kth_id first = fx_id(FIRST);
    uint32_t steps_left = 10;
    fx->unchecked = true;
    for (uint64_t n = LAST; n < LAST + 300; n++) {
        LINKS_ADD(fx, n, .after = {FIRST});
    }
    assert_int_equal(resumed_by(fx, FIRST), 301);
    const uint64_t before = fsm_steps(fx->fsm);
    assert_int_equal(
        link_count_resuming(fx->fsm, job_table_find(&fx->fsm->jobs, &first), &steps_left),
        302 - KTH_DEPENDENCY_WORK_MAX);
    assert_int_equal(fsm_steps(fx->fsm) - before, 10);
}

EACH_TEST_WITH(setup, fixture_teardown)
