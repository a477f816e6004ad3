/* cmd_wait_events.c - `kathikon wait` and `kathikon events`. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/commands.h"
#include "client/cli/ids/id_pages.h"
#include "client/cli/jobs/job_result.h"
#include "client/cli/output.h"
#include "client/cli/shared_flags.h"

#define HOLD_MS  10000u /* Duration of each long poll with --follow. */
#define PAGE_MAX 1000u

/* ---- wait ---- */

#define WAITS_PER_PAGE 8u /* After these long polls, more jobs may have finished. */

static int job_write(const struct cli *cli, const struct kth_job *job)
{
    bool wants_result = !cli_given(cli, "no-result");
    bool is_dropped = wants_result && job_result_report_dropped(job);
    const struct kth_bytes result = is_dropped ? (struct kth_bytes){"", 0} : job->result;
    if (cli->json) {
        output_open();
        output_id("id", &job->id);
        output_text("state", kth_job_state_text(job->state));
        if (wants_result && !is_dropped) output_bytes("result", &result);
        if (!output_close()) return CLI_REFUSED;
    } else if (wants_result) {
        if (!terminal_write(result)) return CLI_REFUSED;
        if (cli->argc > 1 && strip_final_newline(result).size == result.size) (void)putchar('\n');
    }
    if (is_dropped) return CLI_DROPPED;
    if (job->state == KTH_JOB_CANCELLED) return CLI_CANCELLED;
    return job->state == KTH_JOB_DISCARDED ? CLI_DISCARDED : CLI_OK;
}

static int wait_failed(const struct cli *cli, const struct id_row *row, enum kth_status status)
{
    if (status != KTH_ERR_NOT_FOUND) return cli_failed(cli, row->text, status);
    cli_message("%s: %s; the job may have finished and been removed", row->text,
                kth_client_error(cli->client));
    return cli_exit_of(status);
}

static int wait_one(const struct cli *cli, const struct id_row *row)
{
    struct kth_job *job = NULL;
    enum kth_status status = kth_wait(cli->client, &row->id, waiting_ms, &job);
    if (status != KTH_OK) return wait_failed(cli, row, status);
    int code = job_write(cli, job);
    kth_job_free(job);
    return code;
}

/* Reads all jobs without waiting, and then waits for each unfinished job in its turn. */
static void wait_page(struct id_page *ids)
{
    struct cli *cli = ids->cli;
    unsigned waits = 0;
    for (size_t i = 0; i < ids->count && cli->argc > 1; i++) {
        command_encode_query_wait(id_row_begin(ids, ids->rows[i], ID_JOB),
                                  &(struct query_wait){.id = ids->rows[i]->id});
    }
    if (cli->argc > 1) id_page_read_jobs(ids);
    for (size_t i = 0; i < ids->count && !ids->is_over; i++) {
        struct id_row *row = ids->rows[i];
        const struct call *read = &row->calls[ID_JOB];
        int code;
        /* After a wait, a missing job may have been enqueued. */
        if (row->job != NULL && row->job->state >= KTH_JOB_COMPLETED) {
            code = job_write(cli, row->job);
        } else if (read->status == KTH_ERR_NOT_FOUND && waits == 0) {
            code =
                wait_failed(cli, row, client_fail(cli->client, read->status, "%s", read->message));
        } else {
            code = wait_one(cli, row);
            if (++waits == WAITS_PER_PAGE) ids->count = i + 1;
        }
        id_page_record(ids, row, code);
    }
}

static int wait_run(struct cli *cli)
{
    static const struct id_command command = {.run = wait_page, .reads_records = true};
    return cli_read(cli) ? id_pages_run(cli, &command) : CLI_USAGE;
}

static const struct cli_flag wait_flags[] = {
    WAITING_FLAG,
    {"no-result", .help = "only wait, and succeed even if the result was dropped"},
    CLI_FLAGS_END};

const struct cli_command command_wait = {
    "wait", "ID...",
    "wait for a job to finish and print its result\n"
    "The exit code is 0 if the job completed, 6 if it was cancelled, 7 if it was discarded, 9 if\n"
    "it completed but its result was dropped, and 4 on timeout. With several ids, --for applies\n"
    "to each job, each result ends with a newline, and the first failure decides the exit code.\n",
    wait_flags, wait_run};

/* ---- events ---- */

static bool event_write(const struct cli *cli, const struct kth_event *event)
{
    char at[TIME_TEXT_SIZE];
    char id[KTH_ID_TEXT_SIZE];
    const char *from = event->from == 0 ? "-" : kth_job_state_text(event->from);
    if (cli->json) {
        output_open();
        output_number("seq", event->seq);
        output_number("at_ms", event->at_ms);
        output_id("job", &event->job);
        output_text("queue", event->queue);
        output_text("event", kth_job_event_text(event->event));
        output_text("from", event->from == 0 ? NULL : from);
        output_text("to", kth_job_state_text(event->to));
        return output_close();
    }
    kth_id_format(&event->job, id);
    return printf("%" PRIu64 "  %s  %s  %s  %s  %s > %s\n", event->seq, time_text(event->at_ms, at),
                  id, event->queue, kth_job_event_text(event->event), from,
                  kth_job_state_text(event->to)) > 0;
}

struct follow {
    struct kth_events_options options;
    bool forever;
    uint64_t left; /* Events still to print. */
};

/* Prints the events. Returns false on a write error. */
static bool list_write(const struct cli *cli, const struct kth_event_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (!event_write(cli, &list->events[i])) return false;
    }
    return fflush(stdout) == 0;
}

/* Fetches the cursor of the newest event and returns the status. Without --follow the listing ends
 * there, even if new events keep arriving. */
static enum kth_status end_find(struct cli *cli, uint64_t *end_out)
{
    struct kth_events_options options;
    struct kth_event_list *list = NULL;
    kth_events_options_init(&options);
    options.cursor = KTH_EVENTS_NOW;
    enum kth_status status = kth_events(cli->client, &options, &list);
    if (status != KTH_OK) return status;
    *end_out = list->cursor;
    kth_event_list_free(list);
    return KTH_OK;
}

/* Prints the next page and returns an exit code. Sets *@over_out after the last page. */
static int page_show(struct cli *cli, struct follow *follow, uint64_t end, bool *over_out)
{
    struct kth_events_options *options = &follow->options;
    struct kth_event_list *list = NULL;
    options->limit = follow->left < PAGE_MAX ? (uint32_t)follow->left : PAGE_MAX;
    options->wait_ms = follow->forever ? HOLD_MS : 0;
    enum kth_status status = kth_events(cli->client, options, &list);
    *over_out = false;
    if (status != KTH_OK) {
        int code = cli_failed(cli, "events", status);
        /* KTH_ERR_BEHIND means that the cluster has already dropped some events. With --follow,
         * continue with the events that remain. */
        return status == KTH_ERR_BEHIND && follow->forever ? CLI_OK : code;
    }
    bool more = list->cursor < end && list->cursor != options->cursor;
    int code = list_write(cli, list) ? CLI_OK : CLI_REFUSED;
    follow->left -= list->count;
    options->cursor = list->cursor;
    kth_event_list_free(list);
    *over_out = follow->left == 0 || (!follow->forever && !more);
    return code;
}

static int events_show(struct cli *cli, struct follow *follow)
{
    uint64_t end = UINT64_MAX;
    bool over = false;
    int code = CLI_OK;
    if (!follow->forever) {
        enum kth_status status = end_find(cli, &end);
        if (status != KTH_OK) return cli_failed(cli, "events", status);
    }
    while (code == CLI_OK && !over) {
        code = page_show(cli, follow, end, &over);
    }
    return code;
}

static struct follow given = {.left = UINT64_MAX};

static bool from_parse(const char *text)
{
    uint64_t *cursor = &given.options.cursor;
    if (strcmp(text, "now") != 0) return value_number("--from", text, 0, UINT64_MAX - 1, cursor);
    *cursor = KTH_EVENTS_NOW;
    return true;
}

static const struct cli_flag events_flags[] = {
    {"follow", .help = "keep printing new events as they happen"},
    {"from", "CURSOR", "start after this event number, or `now` for new events only",
     .take = from_parse},
    {"queue", "NAME", "only events of jobs in this queue", .text = &given.options.queue},
    {"state", "STATE", "only events that moved a job into this state", CLI_STATES,
     .state = &given.options.state},
    {"job", "ID", "only events of this job", .id = &given.options.job},
    {"limit", "N", "exit after N events", .number = {INTO(given.left), 1, UINT64_MAX - 1}},
    CLI_FLAGS_END};

static int events_run(struct cli *cli)
{
    kth_events_options_init(&given.options);
    if (!cli_begin(cli)) return CLI_USAGE;
    given.forever = cli_given(cli, "follow");
    return events_show(cli, &given);
}

const struct cli_command command_events = {
    "events", "",
    "list or follow job events, oldest first\n"
    "Each line is one event, or one JSON object with --json. A line starts with the event number,\n"
    "which you can pass to --from.\n",
    events_flags, events_run};
