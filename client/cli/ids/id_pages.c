#include "client/cli/ids/id_pages.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/cli/output.h"

#define RECORD_BYTES_MAX  (32u << 20) /* For the full job records of one page. */
#define RECORD_ROWS_FIRST 32u
#define RECORD_ROWS_MAX   CALL_ENGINE_SENT_MAX
#define PAGE_GROWTH       8u

/* ---- Rows ---- */

struct id_row *id_page_add(struct id_page *page, const struct kth_id *id)
{
    struct id_row *row = output_check_alloc(calloc(1, sizeof *row));
    row->id = *id;
    kth_id_format(id, row->formatted);
    row->text = row->formatted;
    page->rows[page->count++] = row;
    return row;
}

void id_page_clear(struct id_page *page)
{
    for (size_t i = 0; i < ID_PAGE_ROWS_MAX && page->rows[i] != NULL; i++) {
        for (size_t which = 0; which < ID_CALL_COUNT; which++) {
            call_release(&page->rows[i]->calls[which]);
        }
        kth_job_free(page->rows[i]->job);
        free(page->rows[i]);
        page->rows[i] = NULL;
    }
    page->count = page->bytes = 0;
}

struct buffer *id_row_begin(const struct id_page *page, struct id_row *row, enum id_call which)
{
    struct call *call = &row->calls[which];
    call_release(call);
    if (which == ID_ACTION) {
        call_init(call, KTH_COMMAND_BYTES_MAX);
    } else {
        client_query(page->cli->client, call);
    }
    return &call->command;
}

/* ---- Requests ---- */

static void fail_call(struct call *call, enum kth_status status, const char *message)
{
    call_reset(call);
    call->status = status;
    (void)snprintf(call->message, sizeof call->message, "%s", message);
}

/* Waits for @count responses. Returns a call that has timed out, or NULL. */
static const struct call *take_responses(struct id_page *page, struct waiter *waiter, size_t count)
{
    const struct call *late = NULL;
    for (; count > 0; count--) {
        struct call *call = shared_engine_take(&page->cli->client->engine, waiter);
        int code = cli_exit_of(call->status);
        if (code == CLI_UNREACHABLE || code == CLI_UNKNOWN) late = call;
        if (call->type != QUERY_JOB && call->type != QUERY_WAIT && call->type != QUERY_HOLDER) {
            continue;
        }
        if (page->bytes + call->body.size > RECORD_BYTES_MAX && call->context != page->rows[0]) {
            fail_call(call, KTH_ERR_NOMEM, "not enough memory for the job");
        }
        page->bytes += call->body.size;
    }
    return late;
}

void id_page_send(struct id_page *page, size_t from, size_t to)
{
    struct kth_client *client = page->cli->client;
    struct waiter waiter;
    const struct call *late = NULL;
    size_t open = 0;
    waiter_init(&waiter);
    for (size_t i = from * ID_CALL_COUNT; i < to * ID_CALL_COUNT; i++) {
        struct id_row *row = page->rows[i / ID_CALL_COUNT];
        struct call *call = &row->calls[i % ID_CALL_COUNT];
        if (call->state != CALL_NEW || call->command.size_max == 0) continue;
        /* Full rounds take fewer log entries than a sliding window. A sequence is one request. */
        if (open >= CALL_ENGINE_SENT_MAX && call->order.sequence == NULL) {
            late = take_responses(page, &waiter, open);
            open = 0;
        }
        if (late != NULL) {
            fail_call(call, KTH_ERR_TIMEOUT, late->message);
            call->state = CALL_DONE;
            continue;
        }
        call->context = row;
        call->deadline_ms = client_deadline_ms(client, 0);
        shared_engine_submit(&client->engine, &waiter, call);
        open++;
    }
    (void)take_responses(page, &waiter, open);
    waiter_release(&waiter);
}

bool id_call_job(const struct call *call, struct kth_job *job_out)
{
    return call->state == CALL_DONE && call->status == KTH_OK &&
           kth_job_decode(call->body.data, call->body.size, job_out) == KTH_OK;
}

bool id_page_look_up(struct id_page *page)
{
    for (size_t i = 0; i < page->count; i++) {
        struct id_row *row = page->rows[i];
        command_encode_query_job_row(id_row_begin(page, row, ID_JOB),
                                     &(struct query_job_row){.id = row->id});
        row->calls[ID_JOB].accepts_hidden = true;
    }
    id_page_send(page, 0, page->count);
    for (size_t i = 0; i < page->count; i++) {
        struct id_row *row = page->rows[i];
        const struct call *call = &row->calls[ID_JOB];
        struct kth_job job;
        if (cli_exit_of(call->status) == CLI_UNREACHABLE) {
            id_page_record(page, page->rows[0], id_row_failed(page->cli, page->rows[0], call));
            return false;
        }
        if (!id_call_job(call, &job)) continue;
        row->job = output_check_alloc(malloc(sizeof job));
        *row->job = job;
    }
    return true;
}

void id_page_read_jobs(struct id_page *page)
{
    struct kth_client *client = page->cli->client;
    size_t args_bytes = 0; /* Decompressed. */
    id_page_send(page, 0, page->count);
    for (size_t i = 0; i < page->count; i++) {
        struct id_row *row = page->rows[i];
        struct call *call = &row->calls[ID_JOB];
        bool is_missing =
            call->status == KTH_ERR_NOMEM || cli_exit_of(call->status) == CLI_UNREACHABLE;
        if (i > 0 && (is_missing || args_bytes > RECORD_BYTES_MAX)) {
            page->count = i;
        } else if (call->status == KTH_OK) {
            enum kth_status status =
                client_job_decode(client, call->body, "a get request", &row->job);
            if (status != KTH_OK) fail_call(call, status, kth_client_error(client));
            if (status == KTH_OK) args_bytes += row->job->args.size;
        }
    }
    if (page->bytes < args_bytes) page->bytes = args_bytes;
}

void id_page_get_jobs(struct id_page *page)
{
    for (size_t i = 0; i < page->count; i++) {
        command_encode_query_job(id_row_begin(page, page->rows[i], ID_JOB),
                                 &(struct query_job){.id = page->rows[i]->id});
    }
    id_page_read_jobs(page);
}

void id_row_ask_checkpoint(const struct id_page *page, struct id_row *row)
{
    command_encode_query_checkpoint(id_row_begin(page, row, ID_CHECKPOINT),
                                    &(struct query_checkpoint){.id = row->id});
}

struct kth_bytes id_row_checkpoint(const struct id_row *row)
{
    struct reader reader;
    reader_init(&reader, row->calls[ID_CHECKPOINT].body);
    const struct slice data = read_slice32(&reader);
    return (struct kth_bytes){.data = data.data, .size = reader_done(&reader) ? data.size : 0};
}

/* ---- Outcomes ---- */

int id_row_failed(const struct cli *cli, const struct id_row *row, const struct call *call)
{
    return cli_failed(cli, row->text, client_fail(cli->client, call->status, "%s", call->message));
}

void id_page_record(struct id_page *page, struct id_row *row, int code)
{
    bool is_timeout = code == CLI_UNREACHABLE || code == CLI_UNKNOWN;
    row->is_recorded = true;
    page->recorded++;
    page->last_text = row->text;
    page->has_succeeded |= code == CLI_OK;
    if (page->first_failure == CLI_OK) page->first_failure = code;
    if (is_timeout && page->timeout != CLI_UNKNOWN) page->timeout = code;
    page->is_over |= is_timeout || (code != CLI_OK && page->command->stops);
}

int id_page_exit_code(const struct id_page *page)
{
    if (page->timeout == CLI_OK || !page->command->changes) return page->first_failure;
    return cli_exit_after(page->has_succeeded, page->timeout);
}

/* ---- The arguments ---- */

/* Returns the size of the page after @page, so that a command does not fetch many records in vain. */
static size_t next_size(const struct id_page *page)
{
    size_t size = page->command->reads_records ? RECORD_ROWS_MAX : ID_PAGE_ROWS_MAX;
    size_t fitting = 1 + page->count * (RECORD_BYTES_MAX / 2) / (page->bytes + 1);
    if (size > page->count * PAGE_GROWTH) size = page->count * PAGE_GROWTH;
    return page->command->reads_records && fitting < size ? fitting : size;
}

bool id_arguments_check(struct cli *cli)
{
    struct kth_id id;
    for (int i = 0; i < cli->argc; i++) {
        if (!value_id("ID", cli->argv[i], &id)) return false;
    }
    return cli_connect(cli);
}

int id_pages_run(struct cli *cli, const struct id_command *command)
{
    struct id_page page = {.cli = cli, .command = command};
    const size_t total = (size_t)cli->argc;
    size_t size = command->reads_records ? RECORD_ROWS_FIRST : ID_PAGE_ROWS_MAX;
    struct kth_id id;
    if (!id_arguments_check(cli)) return CLI_USAGE;
    for (size_t first = 0; first < total && !page.is_over;) {
        for (size_t i = first; i < total && i < first + size && kth_id_parse(cli->argv[i], &id);
             i++) {
            id_page_add(&page, &id)->text = cli->argv[i];
        }
        command->run(&page);
        first += page.count;
        size = next_size(&page);
        id_page_clear(&page);
    }
    if (page.is_over && page.recorded < total) {
        cli_message("skipped the %zu id(s) after %s", total - page.recorded, page.last_text);
    }
    return id_page_exit_code(&page);
}

static int (*run_one)(struct cli *cli, const struct kth_id *id);

static void run_each(struct id_page *page)
{
    char **arguments = page->cli->argv;
    for (size_t i = 0; i < page->count && !page->is_over; i++) {
        page->cli->argv = arguments + page->recorded;
        id_page_record(page, page->rows[i], run_one(page->cli, &page->rows[i]->id));
    }
    page->cli->argv = arguments;
}

int id_pages_run_singly(struct cli *cli, int (*run)(struct cli *cli, const struct kth_id *id),
                        bool changes)
{
    run_one = run;
    return id_pages_run(cli, &(struct id_command){.run = run_each, .changes = changes});
}
