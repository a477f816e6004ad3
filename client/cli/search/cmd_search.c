/* cmd_search.c - `kathikon search` and `running`: list the matching jobs of all queues. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/commands.h"
#include "client/cli/jobs/cmd_job.h"
#include "client/cli/jobs/job_pages.h"
#include "client/cli/output.h"
#include "client/cli/search/filter.h"
#include "client/cli/search/select_pages.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/queries/operate.h"
#include "raft_fsm/view/error_kind.h"
#include "rpc/client/bulk/job_ranking.h"
#include "rpc/client/values/job_match.h"

#define ARGS_COLUMN   5u /* In both tables. */
#define UTF8_CHAR_MAX 4u

static uint32_t limit = 50;

#define LIMIT_FLAG                                                                    \
    {                                                                                 \
        "limit", "N", "number of jobs to show, up to 1000 (default: 50)", .number = { \
            INTO(limit),                                                              \
            1,                                                                        \
            KTH_PAGE_MAX                                                              \
        }                                                                             \
    }

struct search {
    struct kth_client *client;
    struct job_ranking ranking; /* Has one extra place, which shows whether more jobs match. */
    uint32_t count;             /* The number of jobs to show. */
};

/* Ranks the matches by their last change, newest first, or else by their start, oldest first. */
static enum kth_status rank(struct search *search, const struct filter *filter)
{
    const bool newest = search->ranking.newest;
    struct select_pages pages = {
        .client = search->client,
        .query = {.where = filter_selection(filter), .rows = ROWS_FOUND, .newest = newest},
        .shows_progress = true,
    };
    struct kth_job job;
    struct slice record;
    /* The first page is small, because it usually fills the ranking. */
    pages.query.limit = limit < KTH_PAGE_MAX / 10 ? KTH_PAGE_MAX / 10 : limit;
    while (select_pages_next(&pages)) {
        while (select_pages_job(&pages, &job, &record)) {
            const uint64_t at_ms = newest ? job_since_ms(&job) : job.started_at_ms;
            if (filter_matches_error(filter, &job)) {
                job_ranking_add(&search->ranking, &job, at_ms, record);
            }
        }
        const struct job_rank *last = job_ranking_last(&search->ranking);
        /* Older jobs cannot enter the full ranking, so the leader need not search or send them. */
        if (newest && last != NULL) pages.query.where.by.since_ms = last->at_ms;
        pages.query.limit = KTH_PAGE_MAX;
    }
    return select_pages_end(&pages);
}

/* Fills the ranking. After CLI_OK, the caller must call search_end(). */
static int search_begin(struct cli *cli, struct search *search, unsigned states, bool newest)
{
    struct filter filter;
    if (!filter_read(cli, states, states, &filter) || !cli_connect(cli)) return CLI_USAGE;
    if (!job_ranking_init(&search->ranking, limit + 1, newest)) (void)output_check_alloc(NULL);
    search->client = cli->client;
    enum kth_status status = rank(search, &filter);
    if (status != KTH_OK) {
        job_ranking_release(&search->ranking);
        return cli_failed(cli, cli->command->name, status);
    }
    search->count = search->ranking.count < limit ? search->ranking.count : limit;
    if (cli->json) {
        output_open();
        output_array("jobs");
    }
    return CLI_OK;
}

static struct kth_job job_at(const struct search *search, uint32_t index)
{
    struct kth_job job = {.seq = 0};
    if (!job_ranking_get(&search->ranking, index, &job)) (void)output_check_alloc(NULL);
    return job;
}

/* Opens the JSON object of @job. */
static void job_open(const struct kth_job *job)
{
    output_object(NULL);
    job_output(job);
    output_number("changed_at_ms", job_since_ms(job));
    if (!job_is_hidden(job)) output_bytes("args_start", &job->args);
    if (job->error_count > 0) output_bytes("error", &job->errors[job->error_count - 1].reason);
}

/* Prints the filled @table. A search truncates the arguments between two characters, but only a
 * complete envelope can be decoded. */
static void rows_print(const struct search *search, struct table *table)
{
    static struct missing_args missing; /* Too large for the stack. */
    for (uint32_t i = 0; i < search->count; i++) {
        const struct kth_job job = job_at(search, i);
        if (job.args.size + UTF8_CHAR_MAX > KTH_FIND_ARGS_MAX) missing_args_add(&missing, i, &job);
    }
    missing_args_fetch(&missing, search->client, table, ARGS_COLUMN);
    table_print(table);
}

static int search_end(const struct cli *cli, struct search *search)
{
    bool has_more = search->ranking.count > search->count;
    job_ranking_release(&search->ranking);
    if (has_more) {
        cli_message("more jobs match than the %" PRIu32 " shown; %snarrow the filter", limit,
                    limit < KTH_PAGE_MAX ? "raise --limit, or " : "");
    }
    if (!cli->json) {
        if (search->count == 0) cli_message("%s: found no jobs", cli->command->name);
        if (search->count == 0 && filter_flags.text != NULL) {
            cli_message(
                "the text must occur as one phrase, such as '\"order\":7' in JSON arguments; "
                "try a shorter text, or --tag");
        }
        return CLI_OK;
    }
    output_array_end();
    output_bool("more", has_more);
    return output_close() ? CLI_OK : CLI_REFUSED;
}

/* ---- search ---- */

static void search_print(const struct search *search)
{
    struct table table;
    table_init(&table, "!ID,!STATE,QUEUE,TASK,?!CHANGED,ARGS,?LAST ERROR");
    for (uint32_t i = 0; i < search->count; i++) {
        const struct kth_job job = job_at(search, i);
        struct slice error = slice_text("-");
        if (job.error_count > 0) error = error_line(job_last_error(&job));
        table_id(&table, &job.id);
        table_cell(&table, "%s", kth_job_state_text(job.state));
        table_color(&table, output_state_color(job.state));
        table_bytes(&table, &job.queue, KTH_QUEUE_NAME_MAX);
        table_task(&table, &job, KTH_WORKER_NAME_MAX);
        table_time(&table, job_since_ms(&job));
        table_args(&table, &job);
        table_bytes(&table, &(struct kth_bytes){error.data, error.size},
                    output_columns() == 0 ? 80 : KTH_SEARCH_TEXT_MAX);
    }
    rows_print(search, &table);
}

static int search_run(struct cli *cli)
{
    struct search search = {};
    if (!cli_flags(cli)) return CLI_USAGE;
    if (cli->argc + cli_given(cli, "text") > 1) {
        return cli_usage(cli, "give only one text, and quote it if it contains spaces");
    }
    if (cli->argc == 1) filter_flags.text = cli->argv[0];
    int code = search_begin(cli, &search, STATES_ALL, true);
    if (code != CLI_OK) return code;
    for (uint32_t i = 0; cli->json && i < search.count; i++) {
        const struct kth_job job = job_at(&search, i);
        job_open(&job);
        output_object_end();
    }
    if (!cli->json && search.count > 0) search_print(&search);
    return search_end(cli, &search);
}

static const struct cli_flag search_flags[] = {FILTER_FLAGS("all"), LIMIT_FLAG, CLI_FLAGS_END};

const struct cli_command command_search = {
    "search", "[TEXT]",
    "find jobs in all queues and states\n"
    "TEXT can be any part of a job's arguments, task, tags, metadata, errors or\n"
    "result, or at least 8 digits of its id. Case is ignored. The most recently\n"
    "changed jobs come first. cancel, retry, move and delete take the same filters.\n",
    search_flags, search_run};

/* ---- running ---- */

struct runner {
    struct kth_id session;
    char *name; /* NULL if the worker is unknown. */
    char *host;
    uint32_t pid;
};

static void runner_match(struct runner *runner, const struct kth_session_list *list)
{
    for (size_t i = 0; i < list->count && runner->name == NULL; i++) {
        const struct kth_session *session = &list->sessions[i];
        if (!kth_id_equal(&session->id, &runner->session)) continue;
        runner->name = output_check_alloc(strdup(session->name));
        runner->host = output_check_alloc(strdup(session->host));
        runner->pid = session->pid;
    }
}

/* Looks up the worker of each job. A user who may not list the workers still gets the jobs. */
static void runners_fetch(const struct search *search, struct runner *runners)
{
    struct kth_client *client = search->client;
    struct kth_session_list *list = NULL;
    for (uint32_t i = 0; i < search->count; i++) {
        runners[i].session = job_at(search, i).session;
    }
    do {
        struct kth_session_list *before = list;
        enum kth_status status =
            kth_sessions(client, KTH_PAGE_MAX, before == NULL ? NULL : before->cursor, &list);
        kth_session_list_free(before);
        if (status != KTH_OK) {
            cli_message("cannot show the workers' names: %s", kth_client_error(client));
            return;
        }
        for (uint32_t i = 0; i < search->count; i++) {
            runner_match(&runners[i], list);
        }
    } while (list->cursor != NULL);
    kth_session_list_free(list);
}

static void running_put(const struct kth_job *job, const struct runner *runner)
{
    job_open(job);
    output_text("worker_name", runner->name);
    output_text("host", runner->host);
    output_known("pid", runner->name != NULL, runner->pid);
    output_object_end();
}

static void running_print(const struct search *search, const struct runner *runners)
{
    struct table table;
    table_init(&table, "!ID,TASK,WORKER,>TIME,>DONE,?ARGS,?NOTE,?QUEUE");
    for (uint32_t i = 0; i < search->count; i++) {
        const struct kth_job job = job_at(search, i);
        const struct runner *runner = &runners[i];
        const struct kth_bytes note =
            job.note.size == 0 ? (struct kth_bytes){"-", 1} : strip_final_newline(job.note);
        table_id(&table, &job.id);
        table_task(&table, &job, KTH_WORKER_NAME_MAX);
        if (runner->name == NULL || runner->host[0] == '\0') {
            table_cell(&table, "%s", runner->name == NULL ? "-" : runner->name);
        } else {
            table_cell(&table, "%" PRIu32 "@%s (%s)", runner->pid, runner->host, runner->name);
        }
        table_duration(&table, true,
                       table.now_ms > job.started_at_ms ? table.now_ms - job.started_at_ms : 0);
        if (job.percent == 0) {
            table_cell(&table, "-");
        } else {
            table_cell(&table, "%u%%", job.percent);
        }
        table_args(&table, &job);
        table_bytes(&table, &note, 80);
        table_bytes(&table, &job.queue, KTH_QUEUE_NAME_MAX);
    }
    rows_print(search, &table);
}

static int running_run(struct cli *cli)
{
    static struct runner runners[KTH_PAGE_MAX];
    struct search search = {};
    int code = cli_read(cli) ? search_begin(cli, &search, STATE(EXECUTING), false) : CLI_USAGE;
    if (code != CLI_OK) return code;
    if (search.count > 0) runners_fetch(&search, runners);
    if (search.count > 0 && !cli->json) running_print(&search, runners);
    for (uint32_t i = 0; i < search.count; i++) {
        const struct kth_job job = job_at(&search, i);
        if (cli->json) running_put(&job, &runners[i]);
        free(runners[i].name);
        free(runners[i].host);
    }
    return search_end(cli, &search);
}

static const struct cli_flag running_flags[] = {FILTER_FLAGS("executing"), LIMIT_FLAG,
                                                CLI_FLAGS_END};

const struct cli_command command_running = {
    "running", "",
    "list running jobs with their worker, time and progress\n"
    "The longest-running job comes first. WORKER is the process id, host and name.\n",
    running_flags, running_run};
