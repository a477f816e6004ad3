/* test_tasks.c - Tests the run times of tasks: their periods, limits, visibility and slowdowns. */
#include <stdio.h>

#include "node/history/history.h"
#include "node/history/task_report.h"
#include "tests/support/test.h"

#define START_MS UINT64_C(1699999200000) /* The start of an hour. */
#define MINUTE   UINT64_C(60000)
#define HOUR     UINT64_C(3600000)

static struct history *history;
static uint64_t now_ms;
static struct buffer bytes;
static struct tasks_head head;
static struct task_row rows[TASKS_MAX + 1];
static struct task_runs steps[TASK_MINUTES];

static int setup(void **state)
{
    (void)state;
    now_ms = START_MS;
    buffer_init(&bytes, KTH_RESULT_BYTES_MAX);
    history = history_new();
    return history == NULL;
}

static int teardown(void **state)
{
    (void)state;
    buffer_release(&bytes);
    history_free(history);
    return 0;
}

static void record(const char *queue, const char *task, uint8_t event, uint64_t ms)
{
    const struct fsm_transition move = {
        .queue = slice_text(queue),
        .worker = slice_text(task),
        .at_ms = now_ms,
        .since_ms = now_ms - ms,
        .event = event,
        .state = event == KTH_EVENT_COMPLETED ? KTH_JOB_COMPLETED : KTH_JOB_RETRYABLE,
    };
    history_record(history, &move);
}

static void run(const char *task, uint32_t count, uint64_t ms)
{
    for (uint32_t i = 0; i < count; i++) {
        record("mail", task, KTH_EVENT_COMPLETED, ms);
    }
}

static bool sees_mail(const struct fsm_visibility *visible, struct slice name, uint8_t verbs)
{
    (void)visible;
    (void)verbs;
    return slice_equal(name, slice_text("mail"));
}

static const struct fsm_visibility mail_only = {.sees = sees_mail};

/* Fills `head`, `rows` and `steps`, and returns the number of rows. */
static uint32_t ask(const struct fsm_visibility *visible, const char *task, uint64_t period_ms)
{
    const struct query_tasks query = {.period_ms = (uint32_t)period_ms, .worker = slice_text(task)};
    struct reader body;
    buffer_clear(&bytes);
    task_report_put(&history->tasks, &query, visible, now_ms, &bytes);
    reader_init(&body, buffer_slice(&bytes));
    assert_true(tasks_head_next(&body, &head));
    uint32_t count = read_u16(&body);
    for (uint32_t i = 0; i < count; i++) {
        assert_true(task_row_next(&body, &rows[i]));
    }
    for (uint32_t i = 0, all = read_u16(&body); i < all; i++) {
        assert_true(task_runs_next(&body, &steps[i]));
    }
    assert_true(reader_done(&body));
    return count;
}

static struct task_row row_of(const char *task, uint64_t period_ms)
{
    assert_int_equal(ask(NULL, task, period_ms), 1);
    return rows[0];
}

TEST(a_run_is_an_attempt_that_completes_or_fails)
{
    record("mail", "a", KTH_EVENT_CLAIMED, 1);
    record("mail", "a", KTH_EVENT_RELEASED, 1);
    record("mail", "a", KTH_EVENT_FAILED, 300);
    record("bill", "a", KTH_EVENT_LEASE_EXPIRED, 300);
    run("a", 1, 300);
    const struct task_runs runs = row_of("a", HOUR).current;
    assert_int_equal(runs.runs, 3);
    assert_int_equal(runs.failed, 2);
    assert_int_equal(runs.p50_ms, 300);
}

TEST(percentiles_are_close_at_every_scale)
{
    for (uint64_t unit = 1; unit <= 100000; unit *= 10, now_ms += MINUTE) {
        for (uint64_t i = 0; i < 1000; i++) {
            run("a", 1, (i * 7 + 500) % 1000 * unit);
        }
        assert_in_range(row_of("a", MINUTE).current.p50_ms, 495 * unit, 505 * unit);
        assert_in_range(rows[0].current.p99_ms, 985 * unit, 995 * unit);
    }
    run("a", 1, 2000 * HOUR);
    assert_int_equal(row_of("a", MINUTE).current.p99_ms, RUN_MS_MAX);
}

TEST(runs_move_to_the_previous_period_and_then_disappear)
{
    run("a", 3, 100);
    now_ms += HOUR - 1;
    assert_int_equal(row_of("a", HOUR).current.runs, 3);
    assert_int_equal(head.from_ms, START_MS);
    now_ms++;
    assert_int_equal(row_of("a", HOUR).previous.runs, 3);
    assert_int_equal(steps[59].runs, 3);
    now_ms += HOUR;
    assert_int_equal(row_of("a", HOUR).current.runs, 0);
    run("a", 1, 100);
    assert_int_equal(row_of("a", HOUR).current.runs, 1);
    assert_int_equal(row_of("a", 24 * HOUR).current.runs, 4);
    now_ms += 47 * HOUR;
    assert_int_equal(row_of("a", 24 * HOUR).previous.runs, 1);
}

TEST(a_slowdown_is_reported_until_the_task_recovers)
{
    run("a", 1000, 300);
    for (uint32_t i = 0; i < 18; i++) {
        now_ms += 10 * MINUTE;
        run("a", 5, 2400);
        assert_in_range(row_of("a", HOUR).slow_ms, i == 0 ? 0 : 2400, i == 0 ? 0 : 2400);
        assert_in_range(rows[0].usual_ms, 300, 320);
    }
    run("a", 10, 300);
    assert_int_equal(row_of("a", HOUR).slow_ms, 0);
}

TEST(recovering_from_fast_failures_is_not_a_slowdown)
{
    for (uint32_t i = 0; i < 200; i++) {
        record("mail", "a", KTH_EVENT_FAILED, 20);
    }
    now_ms += 5 * MINUTE;
    run("a", 20, 500);
    assert_int_equal(row_of("a", HOUR).slow_ms, 0);
}

TEST(small_changes_and_ordinary_variation_are_not_slowdowns)
{
    run("doubled", 100, 300);
    run("tiny", 100, 5);
    run("rare", 100, 300);
    run("mixed", 60, 10);
    run("mixed", 40, 5000);
    now_ms += 2 * HOUR;
    run("doubled", 20, 800);
    run("tiny", 20, 100);
    run("rare", 9, 5000);
    run("mixed", 20, 5000);
    run("new", 20, 5000);
    assert_int_equal(ask(NULL, "", HOUR), 5);
    for (uint32_t i = 0; i < 5; i++) {
        assert_int_equal(rows[i].slow_ms, 0);
    }
}

TEST(a_user_sees_only_the_runs_in_visible_queues)
{
    run("shared", 2, 10);
    record("bill", "shared", KTH_EVENT_FAILED, 9000);
    record("bill", "secret", KTH_EVENT_FAILED, 9000);
    assert_int_equal(ask(&mail_only, "", HOUR), 1);
    assert_int_equal(rows[0].current.runs, 2);
    assert_int_equal(rows[0].current.p99_ms, 10);
    assert_true(head.is_complete);
    assert_int_equal(ask(&mail_only, "secret", MINUTE), 0);
    assert_int_equal(steps[1].runs, 0);
}

TEST(tasks_beyond_the_limit_are_summed_until_others_expire)
{
    char name[16];
    for (uint32_t i = 0; i < 5000; i++) {
        (void)snprintf(name, sizeof(name), "t%u", i);
        run(name, 1, 10);
    }
    assert_int_equal(ask(&mail_only, "", HOUR), TASKS_MAX + 1);
    assert_int_equal(rows[0].worker.size, 0);
    assert_int_equal(rows[0].current.runs, 5000 - TASKS_MAX);
    now_ms += 49 * HOUR;
    run("t7", 1, 10);
    history_scan_end(history, now_ms);
    run("new", 1, 10);
    assert_int_equal(ask(NULL, "", HOUR), 2);
    assert_int_equal(row_of("new", HOUR).current.runs, 1);
    assert_int_equal(history->tasks.pair_count, 2);
}

TEST(a_queue_for_each_tenant_does_not_hide_a_task)
{
    char name[16];
    for (uint32_t i = 0; i < 5000; i++) {
        (void)snprintf(name, sizeof(name), "q%u", i);
        record(name, "a", KTH_EVENT_COMPLETED, 10);
    }
    run("b", 1, 10);
    assert_int_equal(history->tasks.pair_count, TASK_PAIRS_MAX);
    assert_int_equal(row_of("a", HOUR).current.runs, 5000);
    assert_int_equal(row_of("b", HOUR).current.runs, 1);
    assert_true(head.is_complete);
    assert_int_equal(ask(&mail_only, "", HOUR), 0);
    assert_false(head.is_complete);
}

TEST(a_replayed_run_is_reported_but_is_not_new_to_prometheus)
{
    run("a", 5, 10);
    history->is_current = true;
    run("a", 1, 10);
    record("mail", "a", KTH_EVENT_CLAIMED, 70);
    assert_int_equal(row_of("a", HOUR).current.runs, 6);
    assert_int_equal(history->tasks.tasks[0]->totals.runs.total_ms, 10);
    assert_int_equal(history->tasks.tasks[0]->totals.waits.total_ms, 70);
    assert_int_equal(history->workers.at[0].series->totals[HISTORY_COMPLETED], 1);
}

TEST(the_records_begin_again_after_a_received_snapshot)
{
    run("a", 5, 10);
    history_record_gap(history);
    now_ms += MINUTE;
    run("a", 1, 10);
    now_ms += MINUTE;
    assert_int_equal(row_of("a", HOUR).current.runs, 1);
    assert_int_equal(head.known_ms, START_MS + MINUTE);
}

EACH_TEST_WITH(setup, teardown)
