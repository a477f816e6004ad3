/* cmd_problems.c - `kathikon status`: reports unhealthy nodes, waiting queues and failing tasks. It
 * scans no jobs, so it is cheap during an incident, and needs only the `monitor` permission. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/cli/cluster/overview.h"
#include "client/cli/cluster/usage_output.h"
#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "rpc/client/os.h"
#include "rpc/client/values/cause_text.h"

#define SHOWN_MAX      10u /* The number of backlogs and of failing tasks that are shown. */
#define PERIOD_MINUTES 15u

/* ---- Output ---- */

/* The open section of the report. */
static struct section {
    bool json;
    size_t count;
} section;

static void section_begin(const struct cli *cli, const char *key, const char *heading)
{
    section = (struct section){.json = cli->json};
    if (cli->json) {
        output_array(key);
    } else {
        (void)printf("%s%s%s\n", output_paint(COLOR_BOLD), heading, output_plain());
    }
}

/* Prints the untrusted @text as an indented paragraph. */
static void paragraph_print(const char *text)
{
    char *safe = sanitize_copy(text);
    char *rest = NULL;
    size_t column = 1;
    (void)putchar(' ');
    for (char *word = strtok_r(safe, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest)) {
        if (column > 1 && output_columns() != 0 &&
            column + 1 + columns_of(word) > output_columns()) {
            (void)fputs("\n   ", stdout);
            column = 3;
        }
        (void)printf(" %s", word);
        column += 1 + columns_of(word);
    }
    (void)putchar('\n');
    free(safe);
}

/* Adds a problem to the section. Returns true if the caller must finish the problem's JSON object. */
__attribute__((format(printf, 1, 2))) static bool problem_open(const char *format, ...)
{
    char text[2 * PROBLEM_SIZE];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    section.count++;
    if (section.json) {
        output_object(NULL);
        output_text("message", text);
    } else {
        paragraph_print(text);
    }
    return section.json;
}

static void problem_add(const char *text)
{
    if (problem_open("%s", text)) output_object_end();
}

/* Ends the section with one of two sentences, which may be NULL. */
static void section_end(const char *if_empty, const char *otherwise)
{
    const char *text = section.count == 0 ? if_empty : otherwise;
    if (section.json) {
        output_array_end();
    } else if (text != NULL) {
        paragraph_print(text);
    }
}

/* ---- Nodes ---- */

static void nodes_report(const struct cli *cli, const struct overview *overview, bool has_leader)
{
    char text[PROBLEM_SIZE];
    section_begin(cli, "cluster", "Cluster");
    if (!has_leader) problem_add("There is no leader, so jobs cannot be enqueued or run.");
    overview_problems(overview, problem_add);
    for (size_t i = 0; i < overview->lost_count; i++) {
        if (lost_problem(&overview->lost[i], text)) problem_add(text);
    }
    if (overview->usage != NULL) usage_problems(&overview->usage->report, problem_add);
    (void)snprintf(text, sizeof text, "All %zu nodes are healthy.", overview->list->count);
    section_end(overview->list->count == 1 ? "The node is healthy." : text,
                "See kathikon cluster status.");
}

/* ---- Queues ---- */

struct backlog {
    char queue[KTH_QUEUE_NAME_MAX + 1];
    uint64_t available;
    uint64_t since_ms;
    uint8_t cause; /* Once it has been reported. */
};

struct backlogs {
    uint64_t counts[KTH_JOB_STATE_COUNT]; /* Of all visible queues. */
    size_t count;                         /* Of all queues with due jobs. */
    struct backlog oldest[SHOWN_MAX + 1]; /* Sorted. The last element is scratch space. */
};

static void backlogs_add(struct backlogs *backlogs, const struct kth_queue *queue)
{
    struct backlog added = {.available = queue->counts[KTH_JOB_AVAILABLE],
                            .since_ms = queue->oldest_available_ms};
    for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
        backlogs->counts[state] += queue->counts[state];
    }
    if (added.since_ms == 0) return;
    (void)snprintf(added.queue, sizeof added.queue, "%s", queue->name);
    size_t at = backlogs->count < SHOWN_MAX ? backlogs->count : SHOWN_MAX;
    for (; at > 0 && added.since_ms < backlogs->oldest[at - 1].since_ms; at--) {
        backlogs->oldest[at] = backlogs->oldest[at - 1];
    }
    backlogs->oldest[at] = added;
    backlogs->count++;
}

static enum kth_status backlogs_fetch(struct kth_client *client, struct backlogs *backlogs)
{
    struct kth_queue_list *list = NULL;
    do {
        struct kth_queue_list *before = list;
        enum kth_status status =
            kth_queues(client, KTH_PAGE_MAX, before == NULL ? NULL : before->cursor, &list);
        kth_queue_list_free(before);
        if (status != KTH_OK) return status;
        for (size_t i = 0; i < list->count; i++) {
            backlogs_add(backlogs, &list->queues[i]);
        }
    } while (list->cursor != NULL);
    kth_queue_list_free(list);
    return KTH_OK;
}

/* Reports the cause in @row. @backlog is NULL for an unknown task. */
static void cause_report(const struct cause_row *row, const struct backlog *backlog)
{
    char cause[CAUSE_TEXT_SIZE];
    char waiting[96] = "";
    if (row->cause == CAUSE_NONE) return;
    if (backlog != NULL) {
        char age[RELATIVE_TEXT_SIZE];
        (void)snprintf(waiting, sizeof waiting, " (%" PRIu64 " available, oldest due %s)",
                       backlog->available, relative_text(backlog->since_ms, os_wall_ms(), age));
    }
    if (!problem_open("%.*s%s: %s", (int)row->queue.size, (const char *)row->queue.data, waiting,
                      cause_text(row, cause))) {
        return;
    }
    output_bytes("queue", &(struct kth_bytes){row->queue.data, row->queue.size});
    output_text("cause", cause_name(row->cause));
    output_id("job", &row->job);
    if (backlog != NULL) {
        output_number("available", backlog->available);
        output_number("oldest_available_ms", backlog->since_ms);
    }
    output_object_end();
}

static bool has_named_task(const struct backlogs *backlogs, struct slice queue)
{
    for (size_t i = 0; i < backlogs->count && i < SHOWN_MAX; i++) {
        const struct backlog *shown = &backlogs->oldest[i];
        if (slice_equal(slice_text(shown->queue), queue)) return shown->cause == CAUSE_UNKNOWN_TASK;
    }
    return false;
}

/* Reports why @backlog waits. If @backlog is NULL, reports the unknown tasks that the causes of
 * @backlogs have not named. */
static enum kth_status causes_report(struct kth_client *client, const struct backlogs *backlogs,
                                     struct backlog *backlog)
{
    struct query_causes query = {.limit = KTH_PAGE_MAX,
                                 .queue = slice_text(backlog == NULL ? "" : backlog->queue),
                                 .unknown_tasks = backlog == NULL};
    struct call call;
    enum kth_status status;
    client_query(client, &call);
    do {
        struct reader page;
        struct cause_row row;
        buffer_clear(&call.command);
        command_encode_query_causes(&call.command, &query);
        call_reset(&call); /* Frees the previous page, which held the cursor. */
        status = client_request(client, &call);
        if (status != KTH_OK) break;
        reader_init(&page, call.body);
        for (uint16_t left = read_u16(&page); left > 0 && cause_row_next(&page, &row); left--) {
            if (!has_named_task(backlogs, row.queue)) cause_report(&row, backlog);
            if (backlog != NULL) backlog->cause = row.cause;
        }
        query.cursor = read_slice16(&page);
        if (!reader_done(&page)) status = client_fail_format(client, "a list request");
    } while (status == KTH_OK && query.cursor.size > 0);
    call_release(&call);
    return status;
}

static enum kth_status queues_report(const struct cli *cli)
{
    struct backlogs backlogs = {.count = 0};
    char text[COUNTS_TEXT_SIZE];
    enum kth_status status = backlogs_fetch(cli->client, &backlogs);
    if (status != KTH_OK) return status;
    if (cli->json) {
        output_counts("counts", backlogs.counts);
        output_number("waiting_queues", backlogs.count);
    } else {
        section_begin(cli, NULL, "\nJobs");
        section_end(counts_text(backlogs.counts, text), NULL);
    }
    section_begin(cli, "queues", "\nWaiting queues");
    for (size_t i = 0; i < backlogs.count && i < SHOWN_MAX && status == KTH_OK; i++) {
        status = causes_report(cli->client, &backlogs, &backlogs.oldest[i]);
    }
    if (status == KTH_OK) status = causes_report(cli->client, &backlogs, NULL);
    (void)snprintf(text, sizeof text, "Jobs wait in %zu queues. See kathikon queues.",
                   backlogs.count);
    section_end(status == KTH_OK ? "none" : NULL, backlogs.count > SHOWN_MAX ? text : NULL);
    return status;
}

/* ---- Tasks ---- */

static int most_failures_first(const void *a, const void *b)
{
    uint64_t left = ((const struct task_row *)a)->current.failed;
    uint64_t right = ((const struct task_row *)b)->current.failed;
    return (left < right) - (left > right);
}

static void task_report(const struct task_row *row)
{
    const struct slice name = row->worker.size > 0 ? row->worker : slice_text("(other tasks)");
    if (!problem_open("%.*s: %" PRIu64 " of %" PRIu64 " attempts failed.", (int)name.size,
                      (const char *)name.data, row->current.failed, row->current.runs)) {
        return;
    }
    output_bytes("worker", &(struct kth_bytes){row->worker.data, row->worker.size});
    output_number("runs", row->current.runs);
    output_number("failed", row->current.failed);
    output_object_end();
}

/* Reports the result @body of QUERY_TASKS. Returns false if it is malformed. */
static bool failures_report(const struct cli *cli, struct slice body)
{
    struct reader reader;
    struct tasks_head head;
    char since[TIME_TEXT_SIZE];
    char hint[160];
    size_t count = 0;
    reader_init(&reader, body);
    if (!tasks_head_next(&reader, &head)) return false;
    uint16_t left = read_u16(&reader);
    struct task_row *rows = output_check_alloc(calloc((size_t)left + 1, sizeof *rows));
    for (; left > 0 && task_row_next(&reader, &rows[count]); left--) {
        if (rows[count].current.failed > 0) count++;
    }
    qsort(rows, count, sizeof *rows, most_failures_first);
    section_begin(cli, "tasks", "\nFailing tasks (last 15 minutes)");
    for (size_t i = 0; i < count && (cli->json || i < SHOWN_MAX); i++) {
        task_report(&rows[i]);
    }
    /* After a failed attempt, a job can be in any state. */
    (void)snprintf(hint, sizeof hint, "See kathikon errors --state all --since %s for details.%s",
                   time_text(head.from_ms, since),
                   count > SHOWN_MAX ? " More tasks have failed. See kathikon tasks." : "");
    section_end("none", hint);
    free(rows);
    return left == 0;
}

static enum kth_status tasks_report(const struct cli *cli)
{
    struct call call;
    client_query(cli->client, &call);
    command_encode_query_tasks(&call.command,
                               &(struct query_tasks){.period_ms = PERIOD_MINUTES * 60000});
    enum kth_status status = client_request(cli->client, &call);
    if (status == KTH_OK && !failures_report(cli, call.body)) {
        status = client_fail_format(cli->client, "a list request");
    }
    call_release(&call);
    return status;
}

static int status_run(struct cli *cli)
{
    struct overview overview;
    int code = cli_begin(cli) ? overview_fetch(cli, &overview) : CLI_USAGE;
    if (code != CLI_OK) return code;
    bool has_leader = member_leader(overview.list) != NULL;
    if (cli->json) output_open();
    nodes_report(cli, &overview, has_leader);
    overview_release(&overview);
    kth_client_set_stale(cli->client, false); /* Only the leader knows why jobs wait. */
    enum kth_status status = has_leader ? queues_report(cli) : KTH_ERR_UNAVAILABLE;
    if (status == KTH_OK) status = tasks_report(cli);
    if (cli->json && !output_close()) return CLI_REFUSED;
    return status == KTH_OK || !has_leader ? cli_exit_of(status)
                                           : cli_failed(cli, "status", status);
}

const struct cli_command command_status = {
    "status", "",
    "show what is wrong: nodes, waiting queues, failing tasks\n"
    "The report covers the queues that you may monitor. The exit code is 0 even if\n"
    "there are problems, and 4 if the cluster has no leader.\n",
    NULL, status_run};
