#include "client/cli/search/job_delete.h"

#include <stdio.h>
#include <unistd.h>

#include "client/cli/ids/id_actions.h"
#include "client/cli/jobs/timed_keys.h"
#include "client/cli/output.h"

static void encode(struct id_page *page, struct id_row *row)
{
    command_encode_delete(id_row_begin(page, row, ID_ACTION), &(struct command_delete){row->id});
}

static int print(struct cli *cli, struct id_row *row)
{
    if (row->outcome->status != KTH_OK) return id_row_failed(cli, row, row->outcome);
    if (cli->json) {
        output_open();
        output_id("deleted", &row->id);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    (void)printf("%s: deleted\n", row->text);
    return CLI_OK;
}

static bool is_repeated(const struct id_page *page, size_t index)
{
    for (size_t i = 0; i < index; i++) {
        if (kth_id_equal(&page->rows[i]->id, &page->rows[index]->id)) return true;
    }
    return false;
}

static void delete_page(struct id_page *page)
{
    if (page->count > 1 && !id_page_look_up(page)) return;
    for (size_t i = 0; i < page->count; i++) {
        struct id_row *row = page->rows[i];
        row->ends_round = !id_row_is_permitted(page, row, PERMISSION_MANAGE) ||
                          row->job->state < KTH_JOB_COMPLETED || is_repeated(page, i);
    }
    id_page_act(page, &(struct id_action){.encode = encode, .print = print});
}

int job_delete_arguments(struct cli *cli)
{
    int code = CLI_OK;
    if (cli->yes || isatty(STDIN_FILENO) == 1) { /* Otherwise, the confirmation fails at once. */
        code = timed_keys_check_ids(cli);
    }
    if (code != CLI_OK) return code;
    code = cli_confirm(cli, "this will permanently delete %d job(s)", cli->argc);
    if (code != CLI_OK) return code;
    return id_pages_run(cli,
                        &(struct id_command){.run = delete_page, .changes = true, .stops = true});
}
