/* test_link_bounds.c - Tests that links cost each command bounded work, and that the jobs and batches
 * which they keep are bounded too. */
#include "raft_fsm/state/link_search.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/links.h"

#define MINUTE UINT64_C(60000)
#define HOUR   (60 * MINUTE)

#define MANY  20000u
#define BATCH 1000000u
#define OTHER 2000000u /* The first number of the jobs that only await other jobs. */
#define KEY   1u

/* The most steps for one dependent, and for a command with its share of dependents. */
#define MOVE_STEPS    (5 * FSM_MOVE_STEPS)
#define COMMAND_STEPS (MOVE_STEPS * KTH_DEPENDENCY_WORK_MAX)

/* Runs @statement, and asserts that it takes at most @steps_max steps. */
#define WITHIN(steps_max, statement)                                \
    do {                                                            \
        const uint64_t before = fsm_steps(fx->fsm);                 \
        statement;                                                  \
        assert_in_range(fsm_steps(fx->fsm) - before, 0, steps_max); \
    } while (0)

static struct fixture *newest(const struct fsm_options *options)
{
    struct fixture *fx = fixture_new(options);
    fx->unchecked = true;
    command_encode_level(fx_next(fx), &(struct command_level){FSM_LEVEL});
    assert_int_equal(fx_apply(fx), KTH_OK);
    return fx;
}

static int setup(void **state)
{
    *state = newest(NULL);
    return 0;
}

/* Applies all due ticks, and asserts that the work of each is bounded. */
static void settle(struct fixture *fx)
{
    for (unsigned ticks = 0; fsm_due_wall_ms(fx->fsm) <= fx->wall_ms; ticks++) {
        WITHIN(MOVE_STEPS * KTH_TICK_WORK_MAX + COMMAND_STEPS, (void)fx_tick(fx));
        assert_in_range(ticks, 0, 2 * MANY / KTH_TICK_WORK_MAX);
    }
}

static uint64_t count(struct fixture *fx, enum kth_job_state state)
{
    return fx_stats(fx).counts[state];
}

static uint64_t waiting(struct fixture *fx)
{
    return count(fx, KTH_JOB_SCHEDULED) + count(fx, KTH_JOB_AVAILABLE) +
           count(fx, KTH_JOB_RETRYABLE);
}

static uint64_t waiting_bytes(const struct fixture *fx)
{
    return fsm_usage(fx->fsm).used[USAGE_STATE_BYTES][USAGE_UNFINISHED];
}

/* --- Resumes --- */

/* Discards and retries job 1, which has MANY jobs downstream. */
static void stop_and_resume(struct fixture *fx)
{
    WITHIN(COMMAND_STEPS, links_fail(fx, "default", 1, FAIL_PERMANENT));
    settle(fx);
    assert_int_equal(count(fx, KTH_JOB_CANCELLED), MANY);
    fx_reload(fx);
    WITHIN(COMMAND_STEPS, links_retry(fx, 1));
    assert_int_equal(count(fx, KTH_JOB_SCHEDULED), KTH_DEPENDENCY_WORK_MAX);
    settle(fx);
    assert_int_equal(count(fx, KTH_JOB_SCHEDULED), MANY);
    WITHIN(COMMAND_STEPS, links_complete(fx, "default", 1));
    settle(fx);
    fx_check(fx);
}

TEST(one_retry_resumes_many_dependents_in_bounded_commands)
{
    struct fixture *fx = *state;
    LINKS_ADD(fx, 1);
    for (uint64_t n = 2; n <= MANY + 1; n++) {
        LINKS_ADD(fx, n, .after = {1});
    }
    stop_and_resume(fx);
    assert_int_equal(count(fx, KTH_JOB_AVAILABLE), MANY);
}

TEST(one_retry_resumes_a_long_chain_in_bounded_commands)
{
    struct fixture *fx = *state;
    for (uint64_t n = 1; n <= MANY + 1; n++) {
        LINKS_ADD(fx, n, .after = {n - 1});
    }
    stop_and_resume(fx);
    assert_int_equal(count(fx, KTH_JOB_AVAILABLE), 1);
    assert_int_equal(fx_state(fx, 2), KTH_JOB_AVAILABLE);
}

TEST(a_purge_starts_no_selected_job_behind_more_dependents_than_one_search_visits)
{
    struct fixture *fx = *state;
    const struct command_change later = {
        .id = fx_id(1), .mask = CHANGE_SCHEDULE, .schedule_at_ms = fx->wall_ms + (2 * HOUR)};
    const struct command_queue_purge purge = {
        .queue = slice_text("default"), .state = KTH_JOB_SCHEDULED, .limit = 1};
    LINKS_ADD(fx, 1, .delay_ms = HOUR);
    for (uint64_t n = OTHER; n < OTHER + (2 * LINK_SEARCH_MAX); n++) {
        LINKS_ADD(fx, n, .queue = "other", .after = {1});
    }
    LINKS_ADD(fx, 2, .after = {1}, .if_failed = JOB_AFTER_RUN);
    command_encode_change(fx_next(fx), &later);
    assert_int_equal(fx_apply(fx), KTH_OK);
    command_encode_queue_purge(fx_next(fx), &purge);
    assert_int_equal(fx_apply(fx), KTH_OK);
    fx_reload(fx);
    settle(fx);
    assert_int_equal(fx_state(fx, 2), KTH_JOB_CANCELLED);
}

TEST(a_batch_cancel_gives_up_many_stopped_members_over_several_commands)
{
    struct fixture *fx = *state;
    const uint64_t members = 10000;
    struct fx_cursor cursor = {.size = 0};
    unsigned commands = 0;
    LINKS_ADD(fx, 1);
    LINKS_ADD(fx, OTHER, .after = {1});
    links_open(fx, BATCH, 0, false);
    for (uint64_t n = 2; n <= members + 1; n++) {
        LINKS_ADD(fx, n, .batch = BATCH, .after = {1});
    }
    links_close(fx, BATCH);
    links_fail(fx, "default", 1, FAIL_PERMANENT);
    settle(fx);
    assert_int_equal(links_batch_state(fx, BATCH), BATCH_FAILED);
    uint64_t bytes = fsm_state_bytes(fx->fsm);
    do {
        struct reader body;
        struct batch_row row;
        const struct batch_members cancel = {.id = fx_id(BATCH),
                                             .limit = KTH_PAGE_MAX,
                                             .cursor = slice_of(cursor.bytes, cursor.size)};
        command_encode_batch_members(fx_next(fx), COMMAND_BATCH_CANCEL, &cancel);
        WITHIN(members * 2 / 3, assert_int_equal(fx_apply(fx), KTH_OK));
        reader_init(&body, fx->result.body);
        assert_true(batch_row_next(&body, &row));
        fx_keep_cursor(&body, &cursor);
        assert_in_range(++commands, 1, 3);
    } while (cursor.size > 0);
    /* The members and the callback job have lost the edges of their links. */
    assert_int_equal(bytes - fsm_state_bytes(fx->fsm), (members + 1) * JOB_WAITS_COST);
    links_retry(fx, 1);
    links_complete(fx, "default", 1);
    settle(fx);
    assert_int_equal(fx_state(fx, OTHER), KTH_JOB_AVAILABLE);
    assert_int_equal(count(fx, KTH_JOB_CANCELLED), members + 1);
    fx_check(fx);
}

/* --- Hand-overs --- */

#define REPLACEMENTS 5000u

static void debounce(struct fixture *fx, uint64_t n)
{
    fx_pass(fx, 1);
    LINKS_ADD(fx, n, .key = KEY, .replaces = true, .delay_ms = HOUR);
}

TEST(replacements_of_an_awaited_job_take_constant_work_and_leave_one_follower)
{
    struct fixture *fx = *state;
    debounce(fx, 1);
    LINKS_ADD(fx, OTHER, .after = {1});
    for (uint64_t n = 2; n <= REPLACEMENTS; n++) {
        WITHIN(2 * MOVE_STEPS, debounce(fx, n));
        assert_int_equal(waiting(fx), 3);
    }
    assert_int_equal(fx_job(fx, REPLACEMENTS)->available_at_ms, fx->wall_ms + HOUR);
    fx_pass(fx, HOUR);
    settle(fx);
    links_complete(fx, "default", REPLACEMENTS);
    assert_int_equal(fx_state(fx, OTHER), KTH_JOB_AVAILABLE);
    fx_check(fx);
}

TEST(once_100_replaced_jobs_wait_a_replacement_no_longer_postpones_the_start)
{
    struct fixture *fx = *state;
    uint64_t start_ms = 0;
    for (uint64_t n = 1; n <= REPLACEMENTS; n++) {
        WITHIN(2 * MOVE_STEPS + LINK_SEARCH_MAX, debounce(fx, n));
        LINKS_ADD(fx, OTHER + n, .after = {n});
        if (n <= 101) start_ms = fx->wall_ms + HOUR;
        assert_int_equal(fx_job(fx, n)->available_at_ms, start_ms);
    }
    fx_pass(fx, start_ms - fx->wall_ms);
    settle(fx);
    WITHIN(COMMAND_STEPS, links_complete(fx, "default", REPLACEMENTS));
    settle(fx);
    assert_int_equal(count(fx, KTH_JOB_COMPLETED), REPLACEMENTS);
    assert_int_equal(count(fx, KTH_JOB_AVAILABLE), REPLACEMENTS);
    fx_check(fx);
}

TEST(a_sweep_into_a_dead_letter_queue_keeps_at_most_two_unfinished_jobs_per_key)
{
    struct fixture *fx = *state;
    const uint64_t keys = 3;
    uint64_t n = 0;
    uint64_t bytes = 0;
    links_dead_letter_rule(fx, "default", "dead");
    for (unsigned round = 1; round <= 1440; round++) {
        for (uint64_t key = 1; key <= keys; key++) {
            n++;
            WITHIN(2 * MOVE_STEPS, LINKS_ADD(fx, n, .key = key));
            assert_in_range(waiting(fx), 1, 2 * keys);
            links_fail(fx, "default", n, 0);
        }
        fx_pass(fx, MINUTE);
        settle(fx);
        if (round == 2) bytes = waiting_bytes(fx);
    }
    assert_int_equal(waiting_bytes(fx), bytes);
    for (uint64_t last = n - keys + 1; last <= n; last++) {
        links_complete(fx, "dead", last);
    }
    assert_int_equal(count(fx, KTH_JOB_COMPLETED), 2 * keys);
    assert_int_equal(waiting(fx), 0);
    fx_check(fx);
}

#define CHAIN     (8 * LINK_SEARCH_MAX)
#define HOLDER    (CHAIN + 1)
#define SUCCESSOR (CHAIN + 2)

/* Replaces an awaited holder by a job at the end of a chain, which starts after job @first. */
static void replace_behind_chain(struct fixture *fx, uint64_t first)
{
    LINKS_ADD(fx, HOLDER, .key = KEY);
    LINKS_ADD(fx, OTHER, .queue = "other", .after = {HOLDER});
    for (uint64_t n = 1; n <= CHAIN; n++) {
        LINKS_ADD(fx, n, .after = {n == 1 ? first : n - 1});
    }
    WITHIN(6 * LINK_SEARCH_MAX,
           LINKS_ADD(fx, SUCCESSOR, .key = KEY, .replaces = true, .after = {CHAIN}));
    fx_check(fx);
}

static void run_chain(struct fixture *fx)
{
    for (uint64_t n = 1; n <= CHAIN; n++) {
        links_complete(fx, "default", n);
    }
    links_complete(fx, "default", SUCCESSOR);
    assert_int_equal(fx_state(fx, OTHER), KTH_JOB_AVAILABLE);
}

TEST(a_job_follows_a_successor_that_has_more_upstream_jobs_than_one_search_visits)
{
    struct fixture *fx = *state;
    replace_behind_chain(fx, 0);
    assert_int_equal(fx_state(fx, HOLDER), KTH_JOB_SCHEDULED);
    run_chain(fx);
}

TEST(a_job_runs_without_its_key_if_its_successor_waits_for_it_beyond_the_search)
{
    struct fixture *fx = *state;
    replace_behind_chain(fx, HOLDER);
    links_complete(fx, "default", HOLDER);
    run_chain(fx);
}

TEST(a_new_dependency_finds_the_holder_after_more_replacements_than_one_search_visits)
{
    struct fixture *fx = *state;
    for (uint64_t n = 1; n <= CHAIN; n++) {
        LINKS_ADD(fx, n, .key = KEY, .replaces = true);
    }
    WITHIN(MOVE_STEPS + 2 * LINK_SEARCH_MAX, LINKS_ADD(fx, OTHER, .after = {1}));
    assert_int_equal(fx_state(fx, OTHER), KTH_JOB_SCHEDULED);
    links_complete(fx, "default", CHAIN);
    assert_int_equal(fx_state(fx, OTHER), KTH_JOB_AVAILABLE);

    /* Without a holder, only a short chain of links shows that the work is done. */
    assert_int_equal(links_try(fx, OTHER + 1, (struct linked_job){.after = {1}}),
                     KTH_ERR_NOT_FOUND);
    LINKS_ADD(fx, OTHER + 1, .after = {CHAIN - LINK_SEARCH_MAX});
    assert_int_equal(fx_state(fx, OTHER + 1), KTH_JOB_AVAILABLE);
    fx_check(fx);
}

/* --- Failed batches --- */

/* Adds the batch BATCH + @n, which fails because its member @n is discarded or cancelled. */
static void add_failed_batch(struct fixture *fx, uint64_t n, bool has_dead_letter)
{
    links_open(fx, BATCH + n, 0, false);
    LINKS_ADD(fx, n, .batch = BATCH + n);
    links_close(fx, BATCH + n);
    if (has_dead_letter) {
        links_fail(fx, "default", n, FAIL_PERMANENT);
    } else {
        assert_int_equal(fx_cancel(fx, n, 0), KTH_OK);
    }
    assert_int_equal(links_batch_state(fx, BATCH + n), BATCH_FAILED);
    fx_pass(fx, MINUTE);
}

/* Retries and completes the dead letter @n, and returns the state of its batch's callback job. */
static uint8_t repair(struct fixture *fx, uint64_t n)
{
    links_retry(fx, n);
    links_complete(fx, "default", n);
    fx_check(fx);
    return links_callback_state(fx, BATCH + n);
}

TEST_ALONE(a_failed_batch_with_a_dead_letter_survives_memory_pressure)
{
    struct fsm_options options;
    fsm_options_init(&options);
    options.state_bytes_max = 1u << 18;
    struct fixture *fx = newest(&options);
    for (uint64_t n = 1; n <= 50; n++) {
        add_failed_batch(fx, n, n == 1);
    }
    const struct linked_job filler = {.queue = "unserved"};
    enum kth_status status = KTH_OK;
    for (uint64_t n = OTHER; n < OTHER + MANY && status == KTH_OK; n++) {
        status = links_try(fx, n, filler);
        fx_pass(fx, MINUTE);
        settle(fx);
    }
    assert_int_equal(status, KTH_ERR_MEMORY);
    assert_int_equal(links_batch_state(fx, BATCH + 2), 0);
    assert_int_equal(repair(fx, 1), KTH_JOB_AVAILABLE);
    fixture_free(fx);
}

TEST_ALONE(a_failed_batch_with_a_dead_letter_yields_last_at_the_limit_on_batches)
{
    struct fsm_options options;
    fsm_options_init(&options);
    options.batches_max = 3;
    struct fixture *fx = newest(&options);
    for (uint64_t n = 1; n <= 4; n++) {
        add_failed_batch(fx, n, n != 3);
    }
    assert_int_equal(links_batch_state(fx, BATCH + 1), BATCH_FAILED);
    assert_int_equal(links_batch_state(fx, BATCH + 3), 0);
    add_failed_batch(fx, 5, true);
    assert_int_equal(links_batch_state(fx, BATCH + 1), 0);
    assert_int_equal(repair(fx, 1), KTH_JOB_CANCELLED);
    assert_int_equal(repair(fx, 2), KTH_JOB_AVAILABLE);
    fixture_free(fx);
}

EACH_TEST_WITH(setup, fixture_teardown)
