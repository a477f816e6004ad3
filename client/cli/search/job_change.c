#include "client/cli/search/job_change.h"

#include "client/cli/ids/id_actions.h"

static struct command_change command;
static uint64_t delay_ms;

/* Reads the cluster's clock, which decides when jobs are due and may differ from the local clock.
 * kth_stats() only returns the time of the last write. To make that time current, this function
 * first performs a harmless write: it deletes a random job id that does not exist. */
static enum kth_status cluster_time_fetch(struct cli *cli, uint64_t *now_ms_out)
{
    struct kth_id unused_id;
    struct kth_stats stats = {.wall_ms = 0};
    kth_id_new(&unused_id);
    enum kth_status status = kth_delete(cli->client, &unused_id);
    if (status == KTH_OK || status == KTH_ERR_NOT_FOUND) status = kth_stats(cli->client, &stats);
    if (status == KTH_OK) *now_ms_out = stats.wall_ms;
    return status;
}

static void encode(struct id_page *page, struct id_row *row)
{
    command.id = row->id;
    command_encode_change(id_row_begin(page, row, ID_ACTION), &command);
    /* Jobs with the same time would become due in the order of their enqueues. */
    if (delay_ms > 0) command.schedule_at_ms++;
}

static int print(struct cli *cli, struct id_row *row)
{
    uint8_t state = 0;
    int code = id_row_state(cli, row, &state);
    return code == CLI_OK ? job_state_print(cli, &row->id, state, NULL) : code;
}

static void change_page(struct id_page *page)
{
    uint64_t now_ms = 0;
    enum kth_status status = delay_ms > 0 ? cluster_time_fetch(page->cli, &now_ms) : KTH_OK;
    if (status == KTH_OK) {
        if (command.schedule_at_ms < now_ms + delay_ms) command.schedule_at_ms = now_ms + delay_ms;
        id_page_act(page, &(struct id_action){.encode = encode, .print = print});
    }
    for (size_t i = 0; status != KTH_OK && i < page->count && !page->is_over; i++) {
        id_page_record(page, page->rows[i], cli_failed(page->cli, page->rows[i]->text, status));
    }
}

int job_change_arguments(struct cli *cli, const struct kth_change *change, uint64_t in_ms)
{
    if (!id_arguments_check(cli)) return CLI_USAGE;
    enum kth_status status = client_change_read(cli->client, change, &command);
    if (status != KTH_OK) return cli_failed(cli, cli->argv[0], status);
    delay_ms = in_ms;
    return id_pages_run(cli, &(struct id_command){.run = change_page, .changes = true});
}
