/* cmd_cluster.c - `kathikon queues` and `stats`: overviews of the cluster. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/cli/cluster/members.h"
#include "client/cli/cluster/usage_output.h"
#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "client/cli/shared_flags.h"
#include "client/lib/calls/node_reports.h"
#include "client/lib/calls/paused_queues.h"
#include "client/lib/core/cluster_pin.h"

#define LEADER_TIMEOUT_MS 500u /* The leader's own address may be unreachable from here. */

static int queues_print(const struct cli *cli, const struct kth_queue_list *list,
                        const bool *paused)
{
    if (cli->json) {
        output_open();
        output_array("queues");
        for (size_t i = 0; i < list->count; i++) {
            const struct kth_queue *queue = &list->queues[i];
            output_object(NULL);
            output_text("name", queue->name);
            output_counts("counts", queue->counts);
            output_number("oldest_available_ms", queue->oldest_available_ms);
            output_bool("paused", paused[i]);
            output_object_end();
        }
        output_array_end();
        output_text("cursor", list->cursor);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    struct table table;
    table_init(&table, "QUEUE,>SCHEDULED,>AVAILABLE,>EXECUTING,>RETRYABLE,?>COMPLETED,?>CANCELLED,"
                       ">DISCARDED,PAUSED");
    for (size_t i = 0; i < list->count; i++) {
        table_cell(&table, "%s", list->queues[i].name);
        for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
            table_cell(&table, "%" PRIu64, list->queues[i].counts[state]);
        }
        table_cell(&table, "%s", paused[i] ? "yes" : "-");
        if (paused[i]) table_color(&table, COLOR_YELLOW);
    }
    table_print(&table);
    if (list->cursor != NULL) {
        cli_message(
            "there are more queues; to see the next page, repeat the command with --cursor %s",
            list->cursor);
    }
    return CLI_OK;
}

static int queues_run(struct cli *cli)
{
    if (!cli_begin(cli)) return CLI_USAGE;
    struct kth_queue_list *list = NULL;
    enum kth_status status = kth_queues(cli->client, page.limit, page.cursor, &list);
    if (status != KTH_OK) return cli_failed(cli, "queues", status);
    bool *paused = output_check_alloc(calloc(list->count + 1, sizeof(*paused)));
    status = paused_queues_fetch(cli->client, list->queues, list->count, paused);
    int code =
        status == KTH_OK ? queues_print(cli, list, paused) : cli_failed(cli, "queues", status);
    free(paused);
    kth_queue_list_free(list);
    return code;
}

const struct cli_command command_queues = {
    "queues", "", "list queues with their job counts by state", page_flags, queues_run};

static int stats_json(const struct kth_stats *stats, const struct payload_report *payloads,
                      const struct usage_result *usage)
{
    char digest[17];
    output_open();
    (void)snprintf(digest, sizeof(digest), "%016" PRIx64, stats->digest);
    output_counts("counts", stats->counts);
    output_number("queues", stats->queues);
    output_number("sessions", stats->sessions);
    output_number("tombstones", stats->tombstones);
    output_number("enqueued", stats->enqueued);
    output_number("completed_total", stats->completed_total);
    output_number("failed_total", stats->failed_total);
    output_number("expired_total", stats->expired_total);
    output_number("applied_index", stats->applied_index);
    output_number("wall_ms", stats->wall_ms);
    output_number("lease_ms", stats->lease_ms);
    output_number("state_bytes", stats->state_bytes);
    output_number("payload_bytes", payloads->bytes);
    output_number("payload_bytes_max", payloads->bytes_max);
    output_text("digest", digest);
    output_number("level", stats->level);
    output_number("level_known", stats->level_known);
    output_known("payload_allocated_bytes", payloads->allocated != 0, payloads->allocated);
    usage_output_json(usage);
    return output_close() ? CLI_OK : CLI_REFUSED;
}

/* Prints a line with a size, and with its limit unless that is 0. A pipe gets both in KiB. */
static void line_size(const char *name, uint64_t bytes, uint64_t bytes_max)
{
    (void)printf("%-16s", name);
    if (output_columns() == 0) {
        (void)printf("%" PRIu64 " KiB", bytes / 1024);
        if (bytes_max != 0) (void)printf(" of %" PRIu64 " KiB", bytes_max / 1024);
    } else {
        char text[SIZE_TEXT_SIZE];
        (void)fputs(size_text(bytes, text), stdout);
        if (bytes_max != 0) (void)printf(" of %s", size_text(bytes_max, text));
    }
    (void)putchar('\n');
}

static void stats_print(const struct kth_stats *stats, const struct payload_report *payloads)
{
    for (int state = 1; state < KTH_JOB_STATE_COUNT; state++) {
        (void)printf("%-16s%" PRIu64 "\n", kth_job_state_text(state), stats->counts[state]);
    }
    (void)printf("%-16s%" PRIu64 "\n%-16s%" PRIu64 "\n%-16s%" PRIu64 "\n%-16s%" PRIu64 "\n",
                 "queues", stats->queues, "sessions", stats->sessions, "enqueued ever",
                 stats->enqueued, "applied index", stats->applied_index);
    line_size("memory", stats->state_bytes, 0);
    if (payloads->bytes_max != 0 || payloads->bytes != 0) {
        line_size("args on disk", payloads->bytes, payloads->bytes_max);
    }
    (void)printf("%-16s%016" PRIx64 "\n%-16s%" PRIu32 "\n", "digest", stats->digest,
                 "feature level", stats->level);
    if (payloads->allocated != 0) line_size("payload files", payloads->allocated, 0);
}

/* Warns about a full disk, which only the leader knows about. */
static void disk_check(const struct cli *cli)
{
    struct kth_member_list *list = NULL;
    struct kth_client *second = NULL;
    const char *why = "";
    if (kth_cluster(cli->client, &list) != KTH_OK) return;
    const struct kth_member *leader = member_leader(list);
    if (leader != NULL && leader->self) {
        usage_warn_full_disk(cli->client, leader->id, problem_warn);
    } else if (leader != NULL && leader->client_address[0] != '\0' && !cli_given(cli, "stale") &&
               cli_open(leader->client_address, LEADER_TIMEOUT_MS, "kathikon", &second, &why) ==
                   KTH_OK) {
        pin_set(second, pin_get(cli->client));
        usage_warn_full_disk(second, leader->id, problem_warn);
        kth_client_close(second, 0);
    }
    kth_member_list_free(list);
}

static int stats_run(struct cli *cli)
{
    struct kth_stats stats;
    struct payload_report payloads = {.bytes = 0};
    if (!cli_begin(cli)) return CLI_USAGE;
    kth_client_set_stale(cli->client, cli_given(cli, "stale"));
    enum kth_status status = kth_stats(cli->client, &stats);
    if (status == KTH_OK) status = node_report_payloads(cli->client, &payloads);
    if (status != KTH_OK) return cli_failed(cli, "stats", status);
    struct usage_result report;
    /* A stale read adds no log entry. */
    kth_client_set_stale(cli->client, true);
    status = node_report_usage(cli->client, &report);
    const struct usage_result *usage = status == KTH_OK ? &report : NULL;
    if (cli->json) return stats_json(&stats, &payloads, usage);
    stats_print(&stats, &payloads);
    usage_output_text(usage);
    disk_check(cli);
    return CLI_OK;
}

const struct cli_command command_stats = {
    "stats", "", "show cluster-wide job counts and statistics", stale_flags, stats_run};
