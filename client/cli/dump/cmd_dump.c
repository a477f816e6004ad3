/* cmd_dump.c - `kathikon cluster dump`: exports queues, schedules and jobs as JSON Lines, for
 * migration to another version or system. cmd_load.c imports them. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/cluster/stale_warning.h"
#include "client/cli/commands.h"
#include "client/cli/dump/dump_jobs.h"
#include "client/cli/output.h"
#include "client/cli/shared_flags.h"
#include "client/lib/core/client.h"
#include "client/lib/core/cluster_pin.h"
#include "rpc/json/queue_json.h"
#include "rpc/json/settings_dump.h"

/* The queries for a page are sent together, and share commits. Their results must fit in memory, and a
 * schedule's job can take 1 MiB. */
#define QUEUES_PAGE    250u
#define SCHEDULES_PAGE 32u

static enum kth_status line_end(struct dump_jobs *dump)
{
    dump_add_cluster(output_writer(), pin_get(dump->cli->client));
    return dump_end_line(dump, NULL);
}

/* Returns @count queries without a command. Free them with queries_free(). */
static struct call *queries_new(const struct kth_client *client, size_t count)
{
    struct call *calls = output_check_alloc(calloc(count + 1, sizeof *calls));
    for (size_t i = 0; i < count; i++) {
        client_query(client, &calls[i]);
    }
    return calls;
}

/* Runs the queries, and returns the first failure. Ignores an object that was deleted after it was
 * listed. */
static enum kth_status queries_run(struct kth_client *client, struct call *calls, size_t count)
{
    client_run_all(client, calls, count, client_deadline_ms(client, 0));
    for (size_t i = 0; i < count; i++) {
        if (calls[i].status == KTH_OK || calls[i].status == KTH_ERR_NOT_FOUND) continue;
        return client_fail(client, calls[i].status, "%s", calls[i].message);
    }
    return KTH_OK;
}

static void queries_free(struct call *calls, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        call_release(&calls[i]);
    }
    free(calls);
}

/* Writes a queue's line from the results of its QUERY_QUEUE_FACTS and QUERY_PAUSE. */
static enum kth_status queue_put(struct dump_jobs *dump, const struct call calls[2])
{
    struct queue_facts facts = {};
    struct pause_result pause;
    if (calls[0].status != KTH_OK || calls[1].status != KTH_OK) return KTH_OK;
    if (queue_facts_decode(calls[0].body, &facts) != KTH_OK ||
        pause_result_decode(calls[1].body, &pause) != KTH_OK) {
        return client_fail_format(dump->cli->client, "a queue request");
    }
    output_open();
    queue_dump_add_line(output_writer(), facts.queue.row.name, &facts.queue.settings);
    queue_json_attributes(output_writer(), &facts.attributes);
    if (facts.queue.settings.paused != 0 && pause.reason.size > 0) {
        json_add_text(output_writer(), "pause_reason", pause.reason);
    }
    return line_end(dump);
}

static enum kth_status queue_page_put(struct dump_jobs *dump, const struct kth_queue_list *list)
{
    struct call *calls = queries_new(dump->cli->client, 2 * list->count);
    for (size_t i = 0; i < list->count; i++) {
        const struct slice name = slice_text(list->queues[i].name);
        command_encode_query_queue_facts(&calls[2 * i].command,
                                         &(struct query_queue_facts){.queue = name});
        command_encode_queue_name(&calls[2 * i + 1].command, QUERY_PAUSE,
                                  &(struct command_queue_name){.queue = name});
    }
    enum kth_status status = queries_run(dump->cli->client, calls, 2 * list->count);
    for (size_t i = 0; i < list->count && status == KTH_OK; i++) {
        status = queue_put(dump, &calls[2 * i]);
    }
    queries_free(calls, 2 * list->count);
    return status;
}

static enum kth_status queues_put(struct dump_jobs *dump)
{
    char *cursor = NULL;
    struct kth_queue_list *list = NULL;
    enum kth_status status;
    do {
        struct kth_queue_list *before = list;
        status = kth_queues(dump->cli->client, QUEUES_PAGE, cursor, &list);
        kth_queue_list_free(before);
        if (status != KTH_OK) return status;
        status = queue_page_put(dump, list);
        cursor = list->cursor;
    } while (status == KTH_OK && cursor != NULL);
    kth_queue_list_free(list);
    return status;
}

static enum kth_status schedule_put(struct dump_jobs *dump, const struct call *call)
{
    struct reader reader;
    struct schedule_row row;
    if (call->status != KTH_OK) return KTH_OK;
    reader_init(&reader, call->body);
    if (!schedule_row_next(&reader, &row)) {
        return client_fail_format(dump->cli->client, "a schedule");
    }
    output_open();
    schedule_dump_add_line(output_writer(), &row);
    return line_end(dump);
}

static enum kth_status schedule_page_put(struct dump_jobs *dump,
                                         const struct kth_schedule_list *list)
{
    struct call *calls = queries_new(dump->cli->client, list->count);
    for (size_t i = 0; i < list->count; i++) {
        command_encode_schedule_name(&calls[i].command, QUERY_SCHEDULE,
                                     slice_text(list->schedules[i].name));
    }
    enum kth_status status = queries_run(dump->cli->client, calls, list->count);
    for (size_t i = 0; i < list->count && status == KTH_OK; i++) {
        status = schedule_put(dump, &calls[i]);
    }
    queries_free(calls, list->count);
    return status;
}

static enum kth_status schedules_put(struct dump_jobs *dump)
{
    char *cursor = NULL;
    struct kth_schedule_list *list = NULL;
    enum kth_status status;
    do {
        struct kth_schedule_list *before = list;
        status = kth_schedules(dump->cli->client, SCHEDULES_PAGE, cursor, &list);
        kth_schedule_list_free(before);
        if (status != KTH_OK) return status;
        status = schedule_page_put(dump, list);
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
    if (status == KTH_OK) status = queues_put(&jobs);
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
