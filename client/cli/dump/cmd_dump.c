/* cmd_dump.c - `kathikon cluster dump`: exports queues, schedules and jobs as JSON Lines, for
 * migration to another version or system. cmd_load.c imports them. */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/cluster/stale_warning.h"
#include "client/cli/commands.h"
#include "client/cli/dump/dump_jobs.h"
#include "client/cli/output.h"
#include "client/cli/shared_flags.h"
#include "client/lib/calls/queue_rules.h"
#include "client/lib/core/client.h"
#include "client/lib/core/cluster_pin.h"
#include "rpc/json/queue_json.h"
#include "rpc/json/settings_dump.h"

#define PAGE 1000u

static enum kth_status line_end(struct dump_jobs *dump)
{
    dump_add_cluster(output_writer(), pin_get(dump->cli->client));
    return dump_end_line(dump, NULL);
}

/* Maps KTH_ERR_NOT_FOUND to KTH_OK, to skip an object that was deleted after it was listed. */
static enum kth_status ignore_not_found(enum kth_status status)
{
    return status == KTH_ERR_NOT_FOUND ? KTH_OK : status;
}

static enum kth_status queue_put(void *context, const struct kth_queue *queue)
{
    struct dump_jobs *dump = context;
    struct kth_queue_info *info = NULL;
    enum kth_status status = kth_queue(dump->cli->client, queue->name, &info);
    if (status != KTH_OK) return ignore_not_found(status);
    const struct kth_queue_settings settings = info->settings;
    kth_queue_info_free(info);
    struct kth_queue_note pause = {.since_at_ms = 0};
    if (settings.paused != 0) status = kth_queue_paused(dump->cli->client, queue->name, &pause);
    if (status != KTH_OK) return ignore_not_found(status);
    struct call call;
    struct queue_attributes attributes;
    status = queue_attributes_get(dump->cli->client, queue->name, &call, &attributes);
    if (status == KTH_OK) {
        output_open();
        queue_dump_add_line(output_writer(), slice_text(queue->name), &settings);
        queue_json_attributes(output_writer(), &attributes);
        if (pause.reason[0] != '\0') output_text("pause_reason", pause.reason);
        status = line_end(dump);
    }
    call_release(&call);
    return ignore_not_found(status);
}

/* Fetches the schedule @name into @call. */
static enum kth_status schedule_fetch(struct kth_client *client, struct slice name,
                                      struct call *call)
{
    client_query(client, call);
    command_encode_schedule_name(&call->command, QUERY_SCHEDULE, name);
    return client_begin(client) ? client_request(client, call) : KTH_ERR_MISUSE;
}

static enum kth_status schedule_put(struct dump_jobs *dump, const char *name)
{
    struct call call;
    struct reader reader;
    struct schedule_row row;
    enum kth_status status = schedule_fetch(dump->cli->client, slice_text(name), &call);
    if (status == KTH_OK) {
        reader_init(&reader, call.body);
        if (schedule_row_next(&reader, &row)) {
            output_open();
            schedule_dump_add_line(output_writer(), &row);
            status = line_end(dump);
        } else {
            status = client_fail_format(dump->cli->client, "a schedule");
        }
    }
    call_release(&call);
    return ignore_not_found(status);
}

static enum kth_status schedules_put(struct dump_jobs *dump)
{
    char *cursor = NULL;
    struct kth_schedule_list *list = NULL;
    enum kth_status status;
    do {
        struct kth_schedule_list *before = list;
        status = kth_schedules(dump->cli->client, PAGE, cursor, &list);
        kth_schedule_list_free(before);
        if (status != KTH_OK) return status;
        for (size_t i = 0; i < list->count && status == KTH_OK; i++) {
            status = schedule_put(dump, list->schedules[i].name);
        }
        cursor = list->cursor;
    } while (status == KTH_OK && cursor != NULL);
    kth_schedule_list_free(list);
    return status;
}

/* Prints the summary and any warnings about the dump's consistency. Returns the exit code. */
static int print_summary(const struct dump_jobs *jobs)
{
    cli_message("dumped %llu jobs", (unsigned long long)(jobs->jobs - jobs->late));
    if (jobs->late > 0) {
        cli_message("the dump has %llu more lines for jobs that were enqueued or requeued while it "
                    "ran; if a job appears twice, `cluster load` imports it only once",
                    (unsigned long long)jobs->late);
    }
    if (jobs->members > 0) {
        cli_message("%llu of the jobs belong to batches; the dump has these jobs but not their "
                    "batches, so use cluster backup to keep the batches",
                    (unsigned long long)jobs->members);
    }
    if (jobs->lost > 0) {
        cli_message(
            "cluster dump: the dump lacks %llu of the jobs, because no reachable node has an "
            "intact copy of their args; start all nodes and repeat the dump, or enqueue "
            "those jobs again",
            (unsigned long long)jobs->lost);
    }
    if (jobs->moved == 0) return jobs->lost == 0 ? CLI_OK : CLI_REFUSED;
    cli_message(
        "cluster dump: jobs started or finished during the dump, so `cluster load` could run them "
        "again; stop the workers and repeat the dump");
    return CLI_REFUSED;
}

/* Returns true once stdout has the whole dump. A file is synced, because the operator's next step
 * may be to delete the node's data. */
static bool dump_store(void)
{
    struct stat info;
    if (ferror(stdout) != 0 || fflush(stdout) != 0) return false;
    if (fstat(STDOUT_FILENO, &info) != 0 || !S_ISREG(info.st_mode)) return true;
    return (fdatasync(STDOUT_FILENO) == 0 || errno == EINVAL) && output_check_close(STDOUT_FILENO);
}

static int dump_run(struct cli *cli)
{
    struct dump_jobs jobs;
    if (!cli_begin(cli)) return CLI_USAGE;
    kth_client_set_stale(cli->client, cli_given(cli, "stale"));
    if (cli_given(cli, "stale")) stale_warn(cli);
    enum kth_status status = dump_jobs_begin(&jobs, cli);
    if (status == KTH_OK) status = dump_queues_each(cli, queue_put, &jobs);
    if (status == KTH_OK) status = schedules_put(&jobs);
    if (status == KTH_OK) status = dump_jobs_put(&jobs);
    dump_jobs_end(&jobs, status == KTH_OK);
    if (!dump_store()) {
        cli_message("cluster dump: cannot write to standard output, so the dump is incomplete; "
                    "check for a full disk or a closed pipe");
        return CLI_REFUSED;
    }
    if (status == KTH_ERR_BEHIND) {
        cli_message(
            "cluster dump: jobs changed faster than the dump could follow, so some may be missing; "
            "repeat the dump under less load, or stop producers and workers first");
        return CLI_REFUSED;
    }
    return status == KTH_OK ? print_summary(&jobs) : cli_failed(cli, "cluster dump", status);
}

const struct cli_command command_cluster_dump = {
    "cluster dump", "",
    "export queues, schedules and jobs as JSON Lines\n"
    "Use this to migrate to another version or system. For backups, prefer `cluster backup`,\n"
    "which is faster, includes everything, and does not require stopping the workers.\n\n"
    "With --stale, you can dump a node that a forced recovery (--force-new-cluster) left out of\n"
    "the new cluster. `cluster load` then adds the jobs that the new cluster lacks.\n",
    stale_flags, dump_run};
