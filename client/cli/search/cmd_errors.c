/* cmd_errors.c - `kathikon errors`: counts the failed jobs by task and error message. */
#include <inttypes.h>

#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "client/cli/search/filter.h"
#include "client/cli/search/select_pages.h"
#include "client/cli/users/permissions.h"
#include "raft_fsm/command/job_label.h"
#include "rpc/client/bulk/error_ranking.h"
#include "rpc/client/values/job_match.h"
#include "rpc/json/reports/error_json.h"

#define LIMIT_MAX (ERROR_RANKING_MAX / 2)

struct errors {
    struct error_ranking ranking;
    bool has_dropped;
};

/* Counts the job's last error. The leader could add up the errors itself, but it would need a separate
 * scan for the messages of each exception type. */
static void take(struct errors *errors, const struct kth_job *job)
{
    uint8_t label[KTH_WORKER_NAME_MAX];
    uint8_t pattern[KTH_ERROR_KIND_MAX];
    if (job->error_count == 0) return;
    const struct slice reason = job_last_error(job);
    const uint64_t at_ms = job->errors[job->error_count - 1].at_ms;
    const struct error_row row = {
        .worker = job_label(slice_of(job->options.data, job->options.size),
                            slice_of(job->worker.data, job->worker.size), label),
        .error = error_row_pattern(reason, pattern),
        .count = 1,
        .first_ms = at_ms,
        .last_ms = at_ms,
        .job = job->id,
        .text = error_row_line(reason),
    };
    if (error_ranking_add(&errors->ranking, &row)) return;
    /* Drop the rarest errors, so that they cannot hide a frequent error that the scan reaches later. */
    errors->has_dropped = true;
    error_ranking_sort(&errors->ranking, LIMIT_MAX);
    (void)error_ranking_add(&errors->ranking, &row);
}

static enum kth_status take_all(struct kth_client *client, const struct filter *filter,
                                struct errors *errors)
{
    struct select_pages pages = {
        .client = client,
        .query = {.where = filter_selection(filter), .limit = KTH_PAGE_MAX},
        .shows_progress = true,
    };
    struct kth_job job;
    struct slice record;
    while (select_pages_next(&pages)) {
        while (select_pages_job(&pages, &job, &record)) {
            if (filter_matches_error(filter, &job)) take(errors, &job);
        }
    }
    return select_pages_end(&pages);
}

static void errors_print(const struct error_ranking *ranking)
{
    struct table table;
    /* The task and the error are never truncated, because users copy them into filters. */
    table_init(&table, ">JOBS,!TASK,!LATEST,!ERROR");
    for (size_t i = 0; i < ranking->count; i++) {
        const struct error_row *row = &ranking->top[i]->row;
        struct slice error = row->count == 1 ? row->text : row->error;
        if (error.size == 0 && output_columns() != 0) error = slice_text(ERROR_BLANK);
        table_cell(&table, "%" PRIu32, row->count);
        table_bytes(&table, &(struct kth_bytes){row->worker.data, row->worker.size},
                    KTH_WORKER_NAME_MAX);
        table_time(&table, row->last_ms);
        table_bytes(&table, &(struct kth_bytes){error.data, error.size}, KTH_SEARCH_TEXT_MAX);
    }
    table_print(&table);
}

static bool errors_put(const struct error_ranking *ranking, bool has_more)
{
    output_open();
    output_array("errors");
    for (size_t i = 0; i < ranking->count; i++) {
        error_row_json(output_writer(), &ranking->top[i]->row);
    }
    output_array_end();
    output_bool("more", has_more);
    return output_close();
}

static uint32_t limit = 20;

static const struct cli_flag flags[] = {FILTER_FLAGS("retryable,discarded"),
                                        {"limit", "N",
                                         "number of errors to show, up to 500 (default: 20)",
                                         .number = {INTO(limit), 1, LIMIT_MAX}},
                                        CLI_FLAGS_END};

static int errors_run(struct cli *cli)
{
    static struct errors errors; /* Too large for the stack. */
    struct filter filter;
    if (!cli_read(cli) || !filter_read(cli, STATES_FAILED, STATES_ALL, &filter) ||
        !cli_connect(cli)) {
        return CLI_USAGE;
    }
    enum kth_status status = take_all(cli->client, &filter, &errors);
    int code = status == KTH_OK ? CLI_OK : cli_failed(cli, "errors", status);
    if (code != CLI_UNREACHABLE) permission_report_monitored(cli->client, filter.by.queue);
    if (code != CLI_OK) return code;
    size_t count = errors.ranking.count;
    error_ranking_sort(&errors.ranking, limit);
    if (cli->json) {
        if (!errors_put(&errors.ranking, count > limit)) return CLI_REFUSED;
    } else if (count > 0) {
        errors_print(&errors.ranking);
    } else if (filter.states == STATES_ALL) {
        cli_message("found no jobs with an error; the errors of removed jobs are not kept");
    } else {
        char text[STATES_TEXT_SIZE];
        cli_message("found no %s jobs with an error; --state all includes the jobs that were "
                    "retried or moved",
                    states_text(filter.states, text));
    }
    if (errors.has_dropped) {
        cli_message("the counts can be too low, because there are more than %u different errors; "
                    "narrow the filter",
                    ERROR_RANKING_MAX);
    } else if (count > limit) {
        cli_message("there are %zu different errors; raise --limit, or narrow the filter", count);
    }
    return CLI_OK;
}

const struct cli_command command_errors = {
    "errors", "",
    "show which tasks fail most, and with which errors\n"
    "Each job counts once, with its last error. * replaces numbers, ids, addresses\n"
    "and paths. To list or retry the jobs of a row, pass its message to\n"
    "--same-error, and its task to --task, of kathikon search or kathikon retry.\n"
    "--state all includes the jobs that were retried or moved to a dead-letter queue.\n",
    flags, errors_run};
