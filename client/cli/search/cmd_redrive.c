/* cmd_redrive.c - `kathikon queues redrive`: moves jobs out of a dead-letter queue. */
#include <inttypes.h>
#include <stdio.h>

#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "client/cli/search/bulk_command.h"
#include "client/cli/users/permissions.h"
#include "client/lib/bulk/bulk_action.h"

static const char *target; /* The value of --to, or NULL. */

static const struct cli_flag flags[] = {
    {"to", "QUEUE", "move all jobs to this queue instead", .text = &target}, CLI_FLAGS_END};

/* Prints an error and returns true if the user may not manage @queue. The cluster would name the
 * permission for listing the jobs, or would not find them. */
static bool is_forbidden(const struct cli *cli, const char *queue)
{
    if (!permission_is_missing(cli->client, PERMISSION_MANAGE, slice_text(queue))) return false;
    permission_report("a redrive", PERMISSION_MANAGE, slice_text(queue));
    return true;
}

static int report(const struct cli *cli, const char *queue, const struct bulk_counts *counts)
{
    struct kth_queue_info *info = NULL;
    enum kth_status status = kth_queue(cli->client, queue, &info);
    if (status != KTH_OK) return cli_failed(cli, queue, status);
    uint64_t left = 0;
    for (int state = KTH_JOB_SCHEDULED; state < KTH_JOB_COMPLETED; state++) {
        left += info->queue.counts[state];
    }
    kth_queue_info_free(info);
    if (left > 0 && !is_forbidden(cli, queue)) {
        cli_message("jobs that are executing or arrived during the redrive were not moved, nor "
                    "were the later jobs of their ordered groups%s",
                    target == NULL ? "; to move jobs that have no source queue, use --to" : "");
    }
    if (cli->json) {
        output_open();
        output_text("queue", queue);
        output_number("moved", counts->done);
        output_number("left", left);
        output_number("expired", counts->expired);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    (void)printf("%s: %" PRIu64 " moved, %" PRIu64 " left", queue, counts->done, left);
    bulk_counts_print(counts);
    (void)putchar('\n');
    return CLI_OK;
}

static int redrive_run(struct cli *cli)
{
    struct bulk_counts counts = {};
    if (!cli_begin(cli)) return CLI_USAGE;
    const char *queue = cli->argv[0];
    enum kth_status status = client_redrive(cli->client, queue, target, &counts);
    if (status == KTH_OK) return report(cli, queue, &counts);
    if (counts.done > 0) {
        cli_message("%" PRIu64
                    " jobs were moved before the following error; repeat the command to continue",
                    counts.done);
    }
    if (status == KTH_ERR_REFUSED && is_forbidden(cli, queue)) return CLI_REFUSED;
    return cli_failed(cli, queue, status);
}

const struct cli_command command_queues_redrive = {
    "queues redrive", "QUEUE",
    "move the jobs of a dead-letter queue back to their source queues\n"
    "Each job's attempt count is reset. To set up a dead-letter queue, use `queues set`.\n"
    "If workers serve QUEUE, first pause it and wait for its running jobs. Otherwise, the workers\n"
    "can run an ordered group out of order.\n",
    flags, redrive_run};
