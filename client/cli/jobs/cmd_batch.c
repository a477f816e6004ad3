/* cmd_batch.c - `kathikon batch`: manages groups of jobs with an optional callback job. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/commands.h"
#include "client/cli/ids/id_pages.h"
#include "client/cli/output.h"
#include "client/cli/shared_flags.h"
#include "raft_fsm/command/command.h"

/* ---- Output ---- */

static void members_put(const struct kth_batch *batch)
{
    output_text("note", batch->note);
    output_id("outer", &batch->outer);
    output_number("need", batch->need);
    output_number("members", batch->members);
    output_number("completed", batch->completed);
    output_number("cancelled", batch->cancelled);
    output_number("discarded", batch->discarded);
    output_number("opened_at_ms", batch->opened_at_ms);
    output_number("closed_at_ms", batch->closed_at_ms);
    output_number("ended_at_ms", batch->ended_at_ms);
}

static void batch_put(const struct kth_batch *batch)
{
    output_id("id", &batch->id);
    output_text("state", kth_batch_state_text(batch->state));
    members_put(batch);
    output_text("when", kth_batch_when_text(batch->when));
    output_id("job", &batch->job);
    output_text("queue", batch->queue);
    output_text("worker", batch->worker);
    output_array("failed");
    for (uint32_t i = 0; i < batch->failed_count; i++) {
        output_object(NULL);
        output_id("id", &batch->failed[i].id);
        output_text("state", kth_job_state_text(batch->failed[i].state));
        output_object_end();
    }
    output_array_end();
}

static uint64_t left_of(const struct kth_batch *batch)
{
    return batch->members - batch->completed - batch->cancelled - batch->discarded;
}

static const char *id_text(const struct kth_id *id, char text[KTH_ID_TEXT_SIZE])
{
    if (kth_id_is_zero(id)) return "-";
    kth_id_format(id, text);
    return text;
}

static void batch_print(const struct kth_batch *batch)
{
    char id[KTH_ID_TEXT_SIZE];
    char opened[TIME_TEXT_SIZE];
    char ended[TIME_TEXT_SIZE];
    struct kth_bytes note = {batch->note, strlen(batch->note)};
    char plain[260];
    (void)printf("%-14s%s\n", "id", id_text(&batch->id, id));
    (void)printf("%-14s%s%s\n", "state", kth_batch_state_text(batch->state),
                 batch->state == KTH_BATCH_CLOSED && left_of(batch) == 0
                     ? ", waiting for failed jobs to be retried"
                     : "");
    (void)printf("%-14s%s\n", "note", sanitize_text(&note, 255, plain));
    (void)printf("%-14s%s\n", "outer", id_text(&batch->outer, id));
    (void)printf("%-14s%" PRIu64 "\n", "members", batch->members);
    (void)printf("%-14s%" PRIu64 "\n", "left", left_of(batch));
    (void)printf("%-14s%" PRIu64 "\n", "completed", batch->completed);
    (void)printf("%-14s%" PRIu64 "\n", "cancelled", batch->cancelled);
    (void)printf("%-14s%" PRIu64 "\n", "discarded", batch->discarded);
    if (batch->need == UINT32_MAX) {
        (void)printf("%-14s%s\n", "need", "none (the batch was cancelled)");
    } else if (batch->need > 0) {
        (void)printf("%-14s%" PRIu32 "\n", "need", batch->need);
    }
    (void)printf("%-14s%s\n", "opened", time_text(batch->opened_at_ms, opened));
    (void)printf("%-14s%s\n", "ended", time_text(batch->ended_at_ms, ended));
    (void)printf("%-14s%s\n", "then", id_text(&batch->job, id));
    for (uint32_t i = 0; i < batch->failed_count; i++) {
        (void)printf("  %s  %s\n", id_text(&batch->failed[i].id, id),
                     kth_job_state_text(batch->failed[i].state));
    }
}

/* Sets batch->job if the batch has failed and has stored its callback job as cancelled. */
static void find_prevented_job(struct kth_client *client, struct kth_batch *batch)
{
    struct kth_job *job = NULL;
    const struct kth_id id = batch_job_id(&batch->id);
    if (batch->state != KTH_BATCH_FAILED || batch->worker[0] == '\0') return;
    if (kth_id_is_zero(&batch->job) && kth_get(client, &id, &job) == KTH_OK) batch->job = id;
    kth_job_free(job);
}

static int batch_write(const struct cli *cli, struct kth_batch *batch)
{
    find_prevented_job(cli->client, batch);
    if (cli->json) {
        output_open();
        batch_put(batch);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    batch_print(batch);
    if (cli->argc > 1) (void)putchar('\n'); /* Another batch follows. */
    return CLI_OK;
}

static int list_print(const struct cli *cli, const struct kth_batch_list *list)
{
    if (cli->json) {
        output_open();
        output_array("batches");
        for (size_t i = 0; i < list->count; i++) {
            output_object(NULL);
            batch_put(&list->batches[i]);
            output_object_end();
        }
        output_array_end();
        output_text("cursor", list->cursor);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    struct table table;
    table_init(&table, "!ID,!STATE,?!OPENED,>MEMBERS|JOBS,>LEFT,?>COMPLETED,>FAILED,NOTE");
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_batch *batch = &list->batches[i];
        table_id(&table, &batch->id);
        table_cell(&table, "%s", kth_batch_state_text(batch->state));
        table_time(&table, batch->opened_at_ms);
        table_cell(&table, "%" PRIu64, batch->members);
        table_cell(&table, "%" PRIu64, left_of(batch));
        table_cell(&table, "%" PRIu64, batch->completed);
        table_cell(&table, "%" PRIu64, batch->cancelled + batch->discarded);
        table_bytes(&table, &(struct kth_bytes){batch->note, strlen(batch->note)}, 255);
    }
    table_print(&table);
    if (list->cursor != NULL) {
        cli_message("more results: repeat the command with --cursor %s", list->cursor);
    }
    return CLI_OK;
}

static int list_run(struct cli *cli)
{
    if (!cli_begin(cli)) return CLI_USAGE;
    struct kth_batch_list *found = NULL;
    enum kth_status status = kth_batches(cli->client, page.limit, page.cursor, &found);
    if (status != KTH_OK) return cli_failed(cli, "batch list", status);
    int code = list_print(cli, found);
    kth_batch_list_free(found);
    return code;
}

const struct cli_command command_batch_list = {"batch list", "", "list batches, newest first",
                                               page_flags, list_run};

/* ---- show, close, cancel, delete, wait ---- */

static int show_one(struct cli *cli, const struct kth_id *id)
{
    struct kth_batch_list *found = NULL;
    enum kth_status status = kth_batch(cli->client, id, &found);
    if (status != KTH_OK) return cli_failed(cli, cli->argv[0], status);
    int code = batch_write(cli, &found->batches[0]);
    kth_batch_list_free(found);
    return code;
}

static int show_run(struct cli *cli)
{
    return cli_read(cli) ? id_pages_run_singly(cli, show_one, false) : CLI_USAGE;
}

const struct cli_command command_batch_show = {
    "batch show", "ID...", "show a batch and its most recently failed jobs", NULL, show_run};

static int close_one(struct cli *cli, const struct kth_id *id)
{
    enum kth_status status = kth_batch_close(cli->client, id);
    return output_done(cli, "id", status, "closed");
}

static int close_run(struct cli *cli)
{
    return cli_read(cli) ? id_pages_run_singly(cli, close_one, true) : CLI_USAGE;
}

const struct cli_command command_batch_close = {
    "batch close", "ID...", "close a batch to new jobs, so that it can finish", NULL, close_run};

static int cancel_one(struct cli *cli, const struct kth_id *id)
{
    enum kth_status status = kth_batch_cancel(cli->client, id);
    return output_done(cli, "id", status, "cancelled");
}

static int cancel_run(struct cli *cli)
{
    return cli_read(cli) ? id_pages_run_singly(cli, cancel_one, true) : CLI_USAGE;
}

const struct cli_command command_batch_cancel = {
    "batch cancel", "ID...",
    "cancel a batch and its jobs\n"
    "The callback job is not created. Workers are asked to stop the batch's running jobs. Nested\n"
    "batches are cancelled too. Cancelling a failed batch gives up its stopped jobs, and keeps a\n"
    "retry from reopening it.\n",
    NULL, cancel_run};

static int delete_one(struct cli *cli, const struct kth_id *id)
{
    enum kth_status status = kth_batch_delete(cli->client, id);
    return output_done(cli, "id", status, "deleted");
}

static int delete_run(struct cli *cli)
{
    return cli_read(cli) ? id_pages_run_singly(cli, delete_one, true) : CLI_USAGE;
}

const struct cli_command command_batch_delete = {
    "batch delete", "ID...", "delete a finished batch, but keep its jobs", NULL, delete_run};

static int wait_one(struct cli *cli, const struct kth_id *id)
{
    struct kth_batch_list *found = NULL;
    enum kth_status status = kth_batch_wait(cli->client, id, waiting_ms, &found);
    if (status != KTH_OK) return cli_failed(cli, cli->argv[0], status);
    int code = batch_write(cli, &found->batches[0]);
    if (code == CLI_OK && found->batches[0].state == KTH_BATCH_FAILED) code = CLI_DISCARDED;
    kth_batch_list_free(found);
    return code;
}

static int wait_run(struct cli *cli)
{
    return cli_read(cli) ? id_pages_run_singly(cli, wait_one, false) : CLI_USAGE;
}

const struct cli_command command_batch_wait = {
    "batch wait", "ID...",
    "wait for a batch to finish, then show it\n"
    "The exit code is 0 if the batch succeeded, 7 if it failed, and 4 on timeout.\n",
    waiting_flags, wait_run};
