/* test_task_lists.c - Tests the cost, the storage and the explanations of declared tasks. The claim
 * order is in tests/scenario/tasks. */
#include <stdio.h>

#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

static struct fixture *fx;

static int setup_with(void **state, const struct fsm_options *options)
{
    *state = fx = fixture_new(options);
    fx->unchecked = true; /* Each test checks the state at its end. */
    command_encode_level(fx_next(fx), &(struct command_level){.level = FEATURE_TASK_LISTS});
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)fx_open(fx, 1);
    (void)fx_open(fx, 2);
    return 0;
}

static int setup(void **state)
{
    return setup_with(state, NULL);
}

static int setup_small(void **state)
{
    struct fsm_options options;
    fsm_options_init(&options);
    options.state_bytes_max = 100000;
    return setup_with(state, &options);
}

static struct slice task_name(uint32_t number)
{
    static char name[16];
    (void)snprintf(name, sizeof name, "task%05u", number);
    return slice_text(name);
}

/* Declares the tasks from @first to @last. */
static enum kth_status declare(uint64_t session, uint32_t first, uint32_t last)
{
    struct buffer names;
    buffer_init(&names, KTH_COMMAND_BYTES_MAX);
    for (uint32_t i = first; i <= last; i++) {
        task_names_put(&names, task_name(i));
    }
    command_encode_session_tasks(
        fx_next(fx), &(struct command_session_tasks){fx_id(session), buffer_slice(&names)});
    buffer_release(&names);
    return fx_apply(fx);
}

static void enqueue(uint64_t job, uint32_t task)
{
    struct job_spec spec = fx_spec(job);
    spec.worker = task_name(task);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
}

/* Enqueues a job of @task, and returns the steps in which session 1 claims that job. */
static uint64_t steps_to_claim(uint64_t job, uint32_t task)
{
    enqueue(job, task);
    uint64_t before = fsm_steps(fx->fsm);
    (void)fx_claim_one(fx, 1, job);
    return fsm_steps(fx->fsm) - before;
}

TEST(foreign_jobs_and_tasks_do_not_slow_a_claim)
{
    assert_int_equal(declare(1, 0, 1), KTH_OK);
    uint64_t alone = steps_to_claim(1, 0);
    for (uint64_t job = 10; job < 5000; job++) {
        enqueue(job, 7);
    }
    assert_in_range(steps_to_claim(2, 1), alone, alone + 1);
    for (uint32_t task = 5000; task < 7000; task++) {
        enqueue(task, task);
    }
    assert_in_range(steps_to_claim(3, 1), alone, alone + 10);
    fx_check(fx);
}

TEST(a_mistyped_job_does_not_make_a_claim_visit_a_thousand_own_tasks)
{
    assert_int_equal(declare(1, 1, 1000), KTH_OK);
    uint64_t alone = steps_to_claim(2000, 1);
    enqueue(2001, 0);
    for (uint32_t task = 1; task <= 1000; task++) {
        enqueue(task, task);
    }
    for (uint64_t job = 1; job <= 1000; job++) {
        uint64_t before = fsm_steps(fx->fsm);
        (void)fx_claim_one(fx, 1, job);
        assert_in_range(fsm_steps(fx->fsm) - before, alone, alone + 2);
    }
    fx_check(fx);
}

TEST(a_list_is_stored_once_and_ends_with_its_last_session)
{
    uint64_t empty = fsm_state_bytes(fx->fsm);
    assert_int_equal(declare(1, 1, KTH_SESSION_TASKS_MAX), KTH_OK);
    uint64_t stored = fsm_state_bytes(fx->fsm);
    assert_int_equal(declare(2, 1, KTH_SESSION_TASKS_MAX), KTH_OK);
    assert_int_equal(declare(2, 0, KTH_SESSION_TASKS_MAX), KTH_ERR_INVALID);
    fx_reload(fx);
    assert_true(stored > empty && fsm_state_bytes(fx->fsm) == stored);
    assert_int_equal(declare(1, 1, 0), KTH_OK);
    assert_int_equal(fsm_state_bytes(fx->fsm), stored);
    assert_int_equal(fx_end(fx, 2), KTH_OK);
    (void)fx_open(fx, 2);
    assert_int_equal(fsm_state_bytes(fx->fsm), empty);
    fx_check(fx);
}

TEST_WITH(a_session_whose_list_does_not_fit_takes_every_task, setup_small, fixture_teardown)
{
    assert_int_equal(declare(1, 1, 1), KTH_OK);
    enqueue(1, 2);
    assert_int_equal(declare(1, 1, 5000), KTH_ERR_MEMORY);
    (void)fx_claim_one(fx, 1, 1);
    fx_check(fx);
}

static struct fsm_claim claim_at(const void *context, uint32_t index)
{
    return ((const struct fsm_claim *)context)[index];
}

static bool has_waiter(const void *context, struct slice queue, struct slice task)
{
    (void)context;
    (void)queue;
    (void)task;
    return false;
}

static struct cause_row read_cause(bool is_list)
{
    struct slice body;
    struct reader reader;
    struct cause_row row;
    assert_int_equal(fx_ask(fx, &body), KTH_OK);
    reader_init(&reader, body);
    if (is_list) assert_int_equal(read_u16(&reader), 1);
    assert_true(cause_row_next(&reader, &row));
    return row;
}

/* Checks the cause of job 2, and that the queue names the job's task only if it has no worker. */
static void expect_cause(enum cause cause)
{
    command_encode_query_cause(fx_query(fx), &(struct query_cause){.id = fx_id(2)});
    assert_int_equal(read_cause(false).cause, cause);
    command_encode_query_causes(fx_query(fx),
                                &(struct query_causes){.limit = 1, .unknown_tasks = true});
    const struct cause_row row = read_cause(true);
    assert_int_equal(row.cause, cause == CAUSE_UNKNOWN_TASK ? cause : CAUSE_NONE);
    assert_true(slice_equal(row.name, cause == CAUSE_UNKNOWN_TASK ? task_name(2) : slice_text("")));
}

TEST(a_task_is_unknown_if_no_worker_of_its_queue_may_have_it)
{
    struct fsm_claim rows[] = {{.session = fx_id(1), .queue = slice_text("default")},
                               {.session = fx_id(2), .queue = slice_text("other")}};
    struct fsm_claims claims = {
        .context = rows, .count = 2, .at = claim_at, .has_waiter = has_waiter, .is_complete = true};
    fsm_use_claims(fx->fsm, &claims);
    assert_int_equal(declare(1, 1, 1), KTH_OK);
    enqueue(1, 1);
    enqueue(2, 2);
    expect_cause(CAUSE_UNKNOWN_TASK);
    claims.is_complete = false; /* Session 2 may claim from the queue too. */
    expect_cause(CAUSE_READY);
    claims.is_complete = true;
    rows[1].queue = rows[0].queue;
    expect_cause(CAUSE_READY);
    assert_int_equal(declare(2, 3, 4), KTH_OK);
    expect_cause(CAUSE_UNKNOWN_TASK);
    assert_int_equal(declare(2, 2, 4), KTH_OK);
    expect_cause(CAUSE_READY);
    rows[0].idle_ms = rows[1].idle_ms = 60000;
    expect_cause(CAUSE_NO_WORKER);
    fx_check(fx);
}

TEST(a_requeued_job_says_whether_another_worker_has_its_task)
{
    enqueue(2, 2);
    uint64_t token = fx_claim_one(fx, 1, 2);
    assert_int_equal(fx_snooze(fx, 2, token, UNKNOWN_TASK_SNOOZE_MS), KTH_OK);
    for (uint32_t last = 1; last <= 2; last++) {
        assert_int_equal(declare(2, 1, last), KTH_OK);
        expect_cause(CAUSE_UNKNOWN_TASK);
        command_encode_query_cause(fx_query(fx), &(struct query_cause){.id = fx_id(2)});
        assert_int_equal(read_cause(false).count, last);
        command_encode_query_causes(fx_query(fx),
                                    &(struct query_causes){.limit = 1, .unknown_tasks = true});
        assert_int_equal(read_cause(true).count, last);
    }
    fx_check(fx);
}

EACH_TEST_WITH(setup, fixture_teardown)
