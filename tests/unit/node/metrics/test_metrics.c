/* test_metrics.c - Tests that the metrics are bounded, well formed and documented, and include
 * all that the alerts use. Runs in the root of the source tree. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/metrics/metrics.h"
#include "tests/support/test.h"

#define TEXT_MAX (1024u * 1024)

static char text[TEXT_MAX];
static struct metrics metrics;

static void write_text(void)
{
    struct buffer to;
    buffer_init(&to, TEXT_MAX - 1);
    metrics_write(&metrics, &to);
    assert_false(to.failed);
    memcpy(text, to.data, to.size);
    text[to.size] = '\0';
    buffer_release(&to);
}

static void expect_line(const char *line)
{
    char whole[256];
    (void)snprintf(whole, sizeof(whole), "\n%s\n", line);
    if (strstr(text, whole) == NULL) fail_msg("no line '%s' in:\n%s", line, text);
}

static const uint32_t limits[] = {500, 2000000};
static const uint64_t times[] = {3, 2, 1};

static void fill(void)
{
    static const struct metrics some = {
        .health = "ready",
        .version = "1.2.3",
        .numbers = {[METRIC_IS_LEADER] = 1,
                    [METRIC_LAST_INDEX] = 90,
                    [METRIC_LEVEL_POSSIBLE] = 2,
                    [METRIC_LEVEL_HOLD] = 9,
                    [METRIC_LEVEL_RAISE] = 1500,
                    [METRIC_CPU] = 61007},
        .member_count = 2,
        .members =
            {{.id = 2, .connected = true, .lag = 5, .lag_ms = 61250, .clock_ahead_ms = -1250},
             {.id = 3}},
        .time_count = 2,
        .time_limits_us = limits,
        .times = times,
        .time_total_us = 7000001,
    };
    metrics = some;
}

TEST(numbers_and_labels_stand_as_prometheus_reads_them)
{
    fill();
    write_text();
    expect_line("kathikon_build_info{version=\"1.2.3\"} 1");
    expect_line("kathikon_log_last_index 90");
    expect_line("kathikon_feature_level_possible 2");
    expect_line("kathikon_feature_level_raise_seconds 1.500");
    expect_line("kathikon_member_lag_entries{member=\"2\"} 5");
    expect_line("kathikon_member_lag_seconds{member=\"2\"} 61.250");
    expect_line("kathikon_member_clock_ahead_seconds{member=\"2\"} -1.250");
    expect_line("process_cpu_seconds_total 61.007");
    expect_line("kathikon_log_write_seconds_bucket{le=\"0.000500\"} 3");
    expect_line("kathikon_log_write_seconds_bucket{le=\"2.000000\"} 5");
    expect_line("kathikon_log_write_seconds_bucket{le=\"+Inf\"} 6");
    expect_line("kathikon_log_write_seconds_sum 7.000001");
    expect_line("kathikon_log_write_seconds_count 6");
    assert_null(strstr(text, "kathikon_jobs{")); /* there is no state yet */
}

TEST(evictions_and_the_history_are_absent_until_they_are_known)
{
    fill();
    metrics.has_state = true;
    write_text();
    assert_null(strstr(text, "\nkathikon_evicted"));
    metrics.usage.counts_evictions = true;
    write_text();
    expect_line("kathikon_evicted_pinned_jobs_total 0");
    assert_null(strstr(text, "\nkathikon_history_seconds"));
    metrics.now_ms = 3500;
    metrics.usage.evicted = (struct evictions){.jobs = 1, .finished_ms = 1000};
    write_text();
    expect_line("kathikon_history_seconds 2.500");
}

TEST(a_label_may_hold_any_text)
{
    static const uint64_t totals[HISTORY_COUNTS] = {[HISTORY_FAILED] = 17};
    fill();
    metrics.has_state = true;
    metrics.worker_moves_count = 1;
    metrics.worker_moves[0] = (struct metric_moves){slice_text("a \"b\" \\ c"), totals, 0};
    write_text();
    expect_line("kathikon_worker_moves_total{worker=\"a \\\"b\\\" \\\\ c\",move=\"failed\"} 17");
}

TEST(queues_that_are_not_selected_are_summed)
{
    fill();
    metrics.has_state = true;
    metrics.now_ms = 3500;
    metrics.queue_count = 2;
    metrics.queues[0] = (struct metric_queue){.name = "a", .counts = {[KTH_JOB_AVAILABLE] = 1}};
    metrics.queues[1] =
        (struct metric_queue){.name = "b", .paused = true, .oldest_available_ms = 1000};
    metrics.numbers[METRIC_QUEUES] = 5000;
    metrics.job_counts[KTH_JOB_AVAILABLE] = 4901;
    write_text();
    expect_line("kathikon_jobs{queue=\"a\",state=\"available\"} 1");
    expect_line("kathikon_queue_oldest_seconds{queue=\"b\"} 2.500");
    expect_line("kathikon_queue_paused{queue=\"b\"} 1");
    expect_line("kathikon_queue_paused{queue=\"a\"} 0");
    expect_line("kathikon_jobs{queue=\"\",state=\"available\"} 4900");
    metrics.numbers[METRIC_QUEUES] = 2;
    write_text();
    assert_null(strstr(text, "queue=\"\""));
}

TEST(a_task_has_cumulative_histograms)
{
    static struct metric_task task = {.failed = 1};
    task.name = slice_text("a\"b");
    fill();
    metrics.has_state = true;
    metrics.tasks[metrics.task_count++] = &task;
    metric_times_add(&task.runs, 100);
    metric_times_add(&task.runs, 101);
    metric_times_add(&task.waits, 3600001);
    write_text();
    expect_line("kathikon_task_run_seconds_bucket{worker=\"a\\\"b\",le=\"0.100\"} 1");
    expect_line("kathikon_task_run_seconds_bucket{worker=\"a\\\"b\",le=\"0.300\"} 2");
    expect_line("kathikon_task_run_seconds_sum{worker=\"a\\\"b\"} 0.201");
    expect_line("kathikon_task_wait_seconds_bucket{worker=\"a\\\"b\",le=\"3600.000\"} 0");
    expect_line("kathikon_task_wait_seconds_count{worker=\"a\\\"b\"} 1");
    expect_line("kathikon_task_failures_total{worker=\"a\\\"b\"} 1");
}

TEST(the_most_queues_and_tasks_with_the_longest_names_fit_in_a_response)
{
    static const uint64_t totals[HISTORY_COUNTS];
    static char name[KTH_WORKER_NAME_MAX];
    memset(name, '"', sizeof(name));
    static const struct metric_task task = {.name = {(const uint8_t *)name, sizeof(name)},
                                            .runs.counts = {UINT32_MAX},
                                            .waits.counts = {UINT32_MAX}};
    struct metric_queue queue = {
        .waiting_max = 1, .expired_messages = 1, .groups = {true, 1, 1, 1}};
    memset(queue.name, 'q', KTH_QUEUE_NAME_MAX);
    memset(queue.dead_letter_queue, 'd', KTH_QUEUE_NAME_MAX);
    fill();
    metrics.has_state = true;
    while (metrics.task_count <= METRICS_TASKS_MAX) {
        metrics.tasks[metrics.task_count++] = &task;
    }
    while (metrics.queue_count < METRICS_QUEUES_MAX) {
        metrics.queues[metrics.queue_count++] = queue;
    }
    metrics.queue_moves_count = metrics.worker_moves_count = METRICS_MOVES_MAX;
    for (uint32_t i = 0; i < METRICS_MOVES_MAX; i++) {
        metrics.queue_moves[i] = metrics.worker_moves[i] =
            (struct metric_moves){task.name, totals, 0};
    }
    struct buffer to;
    buffer_init(&to, METRICS_BYTES_MAX);
    metrics_write(&metrics, &to);
    assert_false(to.failed);
    buffer_release(&to);
}

static char *file_load(const char *path)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) fail_msg("%s cannot be opened", path);
    char *bytes = calloc(1, TEXT_MAX);
    assert_non_null(bytes);
    assert_in_range(fread(bytes, 1, TEXT_MAX - 1, file), 1, TEXT_MAX - 2);
    (void)fclose(file);
    return bytes;
}

/* Returns true if the last heading of @page in front of @row starts with the line @type. */
static bool is_under_heading(const char *page, const char *row, const char *type)
{
    const char *heading = "";
    for (const char *at = page; (at = strstr(at, "\n## ")) != NULL && at < row; at++)
        heading = at + strlen("\n## ");
    return strncasecmp(heading, type, strcspn(type, "\n")) == 0;
}

TEST(each_metric_is_written_once_and_described_and_nothing_else)
{
    fill();
    metrics.has_state = true;
    write_text();
    char *page = file_load("docs/reference/metrics.md");
    size_t rows = 0;
    for (const char *at = page; (at = strstr(at, "\n| `")) != NULL; at++)
        rows++;
    assert_int_equal(rows, METRIC_COUNT);
    for (int metric = 0; metric < METRIC_COUNT; metric++) {
        char head[128];
        const char *name = metric_name((enum metric)metric);
        (void)snprintf(head, sizeof(head), "# TYPE %s ", name);
        const char *first = strstr(text, head);
        if (first == NULL || strstr(first + 1, head) != NULL) fail_msg("%s: not once", name);
        (void)snprintf(head, sizeof(head), "\n| `%s`", name);
        const char *row = strstr(page, head);
        (void)snprintf(head, sizeof(head), "\n| `%s{", name);
        if (row == NULL) row = strstr(page, head);
        if (row == NULL) fail_msg("docs/reference/metrics.md does not describe %s", name);
        /* The row must be under the heading of the metric's type, and end with its help text. */
        char cells[512];
        const char *type = first + strlen("# TYPE ") + strlen(name) + 1;
        (void)snprintf(head, sizeof(head), "# HELP %s ", name);
        const char *help = strstr(text, head) + strlen(head);
        (void)snprintf(cells, sizeof(cells), "` | %.*s |\n", (int)strcspn(help, "\n"), help);
        if (!is_under_heading(page, row, type)) fail_msg("%s is under the wrong heading", name);
        if (strstr(row, cells) != strstr(row, "` | ")) {
            fail_msg("docs/reference/metrics.md: the row of %s must end with %s", name, cells + 1);
        }
    }
    free(page);
}

static bool is_written(const char *name, size_t size)
{
    static const char *const ends[] = {"", "_bucket", "_sum", "_count"};
    for (int metric = 0; metric < METRIC_COUNT; metric++) {
        for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
            char whole[128];
            (void)snprintf(whole, sizeof(whole), "%s%s", metric_name((enum metric)metric), ends[i]);
            if (strlen(whole) == size && strncmp(whole, name, size) == 0) return true;
        }
    }
    return false;
}

TEST(the_alerts_ask_for_nothing_that_is_not_there)
{
    char *rules = file_load("deploy/monitoring/alerts.yaml");
    unsigned found = 0;
    for (const char *at = rules; (at = strstr(at, "expr: ")) != NULL;) {
        const char *end = strstr(at, " labels: ");
        assert_non_null(end);
        for (const char *name = strstr(at, "kathikon_"); name != NULL && name < end;
             name = strstr(name, "kathikon_")) {
            size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyz_");
            bool is_label = strncmp(name, "kathikon_cluster", size) == 0;
            if (!is_label && !is_written(name, size)) {
                fail_msg("no metric is called %.*s", (int)size, name);
            }
            name += size;
            found++;
        }
        at = end;
    }
    assert_in_range(found, 10, 1000);
    free(rules);
}
