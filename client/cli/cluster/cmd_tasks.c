/* cmd_tasks.c - `kathikon tasks`: prints the runs, failures and run times of each task. */
#include <inttypes.h>

#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "client/lib/core/client.h"
#include "rpc/json/reports/task_json.h"

static void add_row(struct table *table, const struct task_row *row, uint32_t tasks_max)
{
    const struct task_runs *now = &row->current;
    if (row->worker.size == 0) {
        table_cell(table, "(other tasks, beyond %" PRIu32 ")", tasks_max);
    } else {
        table_bytes(table, &(struct kth_bytes){row->worker.data, row->worker.size}, 100);
    }
    table_cell(table, "%" PRIu64, now->runs);
    if (now->runs == 0) {
        table_cell(table, "-");
    } else if (now->failed > 0 && 1000 * now->failed < now->runs) {
        table_cell(table, "<0.1%%");
    } else if (now->failed < now->runs && 1000 * now->failed > 999 * now->runs) {
        table_cell(table, ">99.9%%");
    } else {
        table_cell(table, "%.1f%%", 100 * (double)now->failed / (double)now->runs);
    }
    table_duration(table, now->runs > 0, now->p50_ms);
    table_duration(table, now->runs > 0, now->p99_ms);
    if (now->runs == 0 || row->previous.p50_ms == 0) {
        table_cell(table, "-");
    } else {
        table_cell(table, "%+.0f%%", 100 * (double)now->p50_ms / row->previous.p50_ms - 100);
    }
    if (row->slow_ms == 0) {
        table_cell(table, "-");
    } else {
        table_cell(table, "%.1fx", (double)row->slow_ms / (row->usual_ms > 0 ? row->usual_ms : 1));
        table_color(table, COLOR_YELLOW);
    }
}

/* Prints the result @body as a table. Returns false if it is malformed. */
static bool print_tasks(struct slice body)
{
    struct reader reader;
    struct tasks_head head;
    struct task_row row;
    struct table table;
    reader_init(&reader, body);
    if (!tasks_head_next(&reader, &head)) return false;
    table_init(&table,
               "TASK,>RUNS,>FAILED,>P50|P50 TIME,>P99|P99 TIME,>CHANGE|P50 CHANGE,>SLOWDOWN");
    for (uint16_t left = read_u16(&reader); left > 0 && task_row_next(&reader, &row); left--) {
        add_row(&table, &row, head.tasks_max);
    }
    table_print(&table);
    char text[TIME_TEXT_SIZE];
    cli_message("the period begins at %s", time_text(head.from_ms, text));
    if (head.known_ms + head.period_ms > head.from_ms) {
        cli_message("this node's records begin at %s", time_text(head.known_ms, text));
    }
    if (!head.is_complete) {
        cli_message("some runs may be missing, because the cluster has too many combinations of "
                    "task and queue");
    }
    return !reader.failed;
}

static struct {
    uint32_t period_ms;
    const char *queue;
    const char *task;
} given = {.period_ms = TASKS_PERIOD_MS_DEFAULT, .queue = "", .task = ""};

static const struct cli_flag flags[] = {
    {"period", "DURATION", "the period to show, from 1m to 24h (default: 1h)",
     .ms = {INTO(given.period_ms), TASKS_PERIOD_MS_MIN, TASKS_PERIOD_MS_MAX}},
    {"queue", "NAME", "only the runs in this queue", .text = &given.queue},
    {"task", "NAME", "only this task", .text = &given.task},
    CLI_FLAGS_END};

static int tasks_run(struct cli *cli)
{
    struct call call;
    if (!cli_read(cli) || !cli_connect(cli)) return CLI_USAGE;
    const struct query_tasks query = {.period_ms = given.period_ms,
                                      .queue = slice_text(given.queue),
                                      .worker = slice_text(given.task)};
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    call.any_node = true;
    command_encode_query_tasks(&call.command, &query);
    enum kth_status status = client_request(cli->client, &call);
    if (status == KTH_OK) {
        if (cli->json) output_open();
        bool good = cli->json ? tasks_json(output_writer(), call.body) : print_tasks(call.body);
        if (!good) status = client_fail_format(cli->client, "a list request");
    }
    call_release(&call);
    if (status != KTH_OK) return cli_failed(cli, "tasks", status);
    return !cli->json || output_close() ? CLI_OK : CLI_REFUSED;
}

const struct cli_command command_tasks = {
    "tasks", "",
    "show the runs, failures and run times of each task\n"
    "CHANGE compares the median run time (P50) with the previous period. SLOWDOWN appears if the\n"
    "latest runs took at least three times as long as usual. The figures come from one node, so\n"
    "they can lag behind the leader.\n",
    flags, tasks_run};
