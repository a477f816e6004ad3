/* cmd_rerun.c - `kathikon rerun`: enqueues a copy of a finished job.
 *
 * The cluster creates an exact copy itself. Any other copy is an ordinary enqueue. */
#include <kathikon/checkpoint.h>
#include <kathikon/groups.h>
#include <stdio.h>

#include "client/cli/commands.h"
#include "client/cli/jobs/args_file.h"
#include "client/cli/jobs/cmd_job.h"
#include "client/cli/output.h"
#include "client/lib/core/client.h"
#include "raft_fsm/base/limits.h"

static struct {
    const char *args;
    const char *args_file;
    const char *queue;
    struct kth_id id;
} given;

static const struct cli_flag flags[] = {
    {"args", "TEXT", "corrected arguments, which replace all of the job's arguments",
     .text = &given.args},
    {"args-file", "FILE", "read the corrected arguments from a file (- for stdin)",
     .text = &given.args_file},
    {"queue", "NAME", "queue of the copy (default: the job's current queue)", .text = &given.queue},
    {"id", "ID", "id of the copy, used as an idempotency key", .id = &given.id},
    CLI_FLAGS_END};

/* A new job, with the memory for its strings. */
struct job_copy {
    struct kth_new_job job;
    struct kth_job_rules rules;
    char queue[KTH_QUEUE_NAME_MAX + 1];
    char task[KTH_WORKER_NAME_MAX + 1];
    char group[KTH_GROUP_SIZE];
    char tag_texts[KTH_JOB_TAGS_MAX][KTH_TAG_MAX + 1];
    const char *tags[KTH_JOB_TAGS_MAX];
};

static const char *string_of(struct kth_bytes bytes, char *text, size_t size)
{
    (void)snprintf(text, size, "%.*s", (int)bytes.size, (const char *)bytes.data);
    return text;
}

/* Describes a copy of @original that has @args. The copy borrows both. */
static void copy_init(struct job_copy *copy, const struct kth_job *original, struct slice args)
{
    struct kth_new_job *job = &copy->job;
    struct kth_bytes tags[KTH_JOB_TAGS_MAX];
    const struct kth_bytes meta = kth_job_meta(original);
    kth_new_job_init(job);
    job->id = given.id;
    job->queue = string_of(original->queue, copy->queue, sizeof(copy->queue));
    if (given.queue != NULL) job->queue = given.queue;
    job->worker = string_of(original->worker, copy->task, sizeof(copy->task));
    job->args = args.data;
    job->args_size = args.size;
    job->priority = original->priority;
    job->max_attempts = original->max_attempts;
    job->lease_ms = original->lease_ms;
    job->meta = meta.data;
    job->meta_size = meta.size;
    job->tags = copy->tags;
    job->tag_count = kth_job_tags(original, tags);
    for (size_t i = 0; i < job->tag_count; i++) {
        copy->tags[i] = string_of(tags[i], copy->tag_texts[i], sizeof(copy->tag_texts[i]));
    }
    kth_job_rules(original, &copy->rules, copy->group);
    copy->rules.expires_at_ms = 0;
    copy->rules.expires_in_ms = 0;
}

static void report_omission(bool is_omitted, const char *what)
{
    if (is_omitted) cli_message("the copy leaves out the original job's %s", what);
}

static void report_omissions(struct kth_client *client, const struct kth_job *original)
{
    struct kth_unique unique;
    struct kth_id ids[KTH_AFTER];
    struct kth_job_rules rules;
    struct kth_bytes *checkpoint = NULL;
    char group[KTH_GROUP_SIZE];
    kth_job_rules(original, &rules, group);
    bool is_loaded = kth_checkpoint_load(client, &original->id, &checkpoint) == KTH_OK;
    report_omission(kth_job_unique(original, &unique), "unique key");
    report_omission(kth_job_batch(original, ids), "batch");
    report_omission(kth_job_after(original, ids, NULL) > 0, "dependencies");
    report_omission(rules.expires_at_ms != 0 || rules.expires_in_ms != 0, "expiry");
    report_omission(is_loaded && checkpoint->size > 0, "checkpoint");
    kth_checkpoint_free(checkpoint);
}

/* Returns true if the dead-letter rule of a visible queue names @queue. */
static bool is_dead_letter_queue(struct kth_client *client, struct slice queue)
{
    struct query_queue_facts query = {.limit = KTH_PAGE_MAX};
    struct reader page;
    struct queue_rules_row row;
    struct call call;
    bool is_named = false;
    client_query(client, &call);
    do {
        buffer_clear(&call.command);
        command_encode_query_queue_facts(&call.command, &query);
        call_reset(&call); /* Frees the previous page, which held the cursor. */
        if (client_request(client, &call) != KTH_OK) break;
        reader_init(&page, call.body);
        for (uint16_t left = read_u16(&page); left > 0 && queue_rules_row_next(&page, &row);
             left--) {
            is_named |= slice_equal(row.attributes.dead_letter_queue, queue);
        }
        query.cursor = read_slice16(&page);
    } while (!is_named && reader_done(&page) && query.cursor.size > 0);
    call_release(&call);
    return is_named;
}

/* Prints a notice if the copy of @original is in a dead-letter queue, unless the previous copy went
 * to the same queue. */
static void report_dead_letter_queue(struct kth_client *client, const struct kth_job *original)
{
    static char name[KTH_QUEUE_NAME_MAX + 1];
    const struct slice own = slice_of(original->queue.data, original->queue.size);
    const struct slice queue = given.queue == NULL ? own : slice_text(given.queue);
    struct kth_bytes source = job_moved_from(original);
    if (slice_equal(queue, slice_text(name))) return;
    (void)string_of((struct kth_bytes){queue.data, queue.size}, name, sizeof name);
    if (source.size == 0 || !slice_equal(queue, own)) {
        if (!is_dead_letter_queue(client, queue)) return;
        source = (struct kth_bytes){"QUEUE", sizeof "QUEUE" - 1};
    }
    cli_message("the copy is in the dead-letter queue '%s', and a redrive will skip it; run "
                "kathikon move ID --to %.*s, or pass --queue next time",
                name, (int)source.size, (const char *)source.data);
}

/* Sends the query in @call, which then holds the job's bytes. Returns false if no job can be read. */
static bool job_fetch(struct kth_client *client, struct call *call, struct kth_job *job_out)
{
    call->accepts_hidden = true;
    return client_request(client, call) == KTH_OK &&
           kth_job_decode(call->body.data, call->body.size, job_out) == KTH_OK;
}

/* Reads the job @id without its arguments, like job_fetch(). The caller must release @call. */
static bool row_fetch(struct kth_client *client, const struct kth_id *id, struct call *call,
                      struct kth_job *job_out)
{
    client_query(client, call);
    command_encode_query_job_row(&call->command, &(struct query_job_row){.id = *id});
    return job_fetch(client, call, job_out);
}

/* Finds the unfinished job that an exact copy of @original may replace. Returns false if there is none. */
static bool holder_find(struct kth_client *client, const struct kth_job *original,
                        struct kth_id *id_out)
{
    struct call call;
    struct kth_unique unique;
    struct kth_job holder;
    if (!kth_job_unique(original, &unique) || !unique.replace) return false;
    const struct query_holder query = {
        .key = slice_of(unique.key.data, unique.key.size),
        .queue = slice_of(original->queue.data, original->queue.size),
        .task = slice_of(original->worker.data, original->worker.size),
    };
    client_query(client, &call);
    command_encode_query_holder(&call.command, &query);
    bool is_found = job_fetch(client, &call, &holder) && holder.state < KTH_JOB_COMPLETED;
    if (is_found) *id_out = holder.id;
    call_release(&call);
    return is_found;
}

static void report_if_replaced(struct kth_client *client, const struct kth_id *id)
{
    struct call call;
    struct kth_job holder;
    if (row_fetch(client, id, &call, &holder) && holder.state == KTH_JOB_CANCELLED) {
        char text[KTH_ID_TEXT_SIZE];
        kth_id_format(id, text);
        cli_message("the copy replaced job %s, which was waiting with the same unique key; if you "
                    "still need that job, run kathikon rerun %s",
                    text, text);
    }
    call_release(&call);
}

/* Prints the id of the copy and returns the exit code. */
static int copy_print(const struct cli *cli, const struct kth_id *id, const struct kth_id *of)
{
    if (cli->json) {
        output_open();
        output_id("id", id);
        output_id("rerun_of", of);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(id, text);
    (void)puts(text);
    return CLI_OK;
}

static int copy_enqueue(const struct cli *cli, const struct kth_job *original, struct slice args)
{
    struct job_copy copy;
    uint8_t state = original->state;
    if (state != KTH_JOB_COMPLETED && state != KTH_JOB_CANCELLED && state != KTH_JOB_DISCARDED) {
        cli_message(
            "the job is still %s, so both it and the copy could run; first run kathikon cancel %s",
            kth_job_state_text(state), cli->argv[0]);
        return CLI_REFUSED;
    }
    copy_init(&copy, original, args);
    enum kth_status status = kth_enqueue_with(cli->client, &copy.job, &copy.rules);
    if (status != KTH_OK) return enqueue_failed(cli, &copy.job, status);
    int code = copy_print(cli, &copy.job.id, &original->id);
    report_omissions(cli->client, original);
    report_dead_letter_queue(cli->client, original);
    if (state == KTH_JOB_DISCARDED) {
        cli_message("a bulk retry would still run the original job; to prevent that, run "
                    "kathikon delete %s",
                    cli->argv[0]);
    }
    return code;
}

/* Enqueues a copy of the job @of with @args, or with the job's own arguments if @args is NULL. */
static int rerun_changed(const struct cli *cli, const struct kth_id *of, const struct slice *args)
{
    struct kth_job *original = NULL;
    enum kth_status status = kth_get(cli->client, of, &original);
    if (status != KTH_OK) return cli_failed(cli, cli->argv[0], status);
    int code = copy_enqueue(
        cli, original, args != NULL ? *args : slice_of(original->args.data, original->args.size));
    kth_job_free(original);
    return code;
}

static int rerun_corrected(struct cli *cli, struct slice args)
{
    struct kth_id of;
    if (!value_id("ID", cli->argv[0], &of) || !cli_connect(cli)) return CLI_USAGE;
    return rerun_changed(cli, &of, &args);
}

static int rerun_in_queue(struct cli *cli, const struct kth_id *of)
{
    return rerun_changed(cli, of, NULL);
}

/* Enqueues an exact copy of the job @of, which errors call @name. The notices need a readable job. */
static int rerun_exact(const struct cli *cli, const struct kth_id *of, const char *name)
{
    struct call call;
    struct kth_job original;
    struct kth_id holder;
    struct kth_id id = given.id;
    bool is_readable = row_fetch(cli->client, of, &call, &original);
    bool has_holder = is_readable && holder_find(cli->client, &original, &holder);
    enum kth_status status = call.status;
    if (cli_exit_of(status) != CLI_UNREACHABLE) status = kth_rerun(cli->client, of, &id, NULL);
    int code = status == KTH_OK ? copy_print(cli, &id, of) : cli_failed(cli, name, status);
    if (status == KTH_OK && has_holder) report_if_replaced(cli->client, &holder);
    if (status == KTH_OK && is_readable) report_dead_letter_queue(cli->client, &original);
    call_release(&call);
    return code;
}

static int rerun_unchanged(struct cli *cli)
{
    int code = cli_connect(cli) ? CLI_OK : CLI_USAGE;
    for (int i = 0; i < cli->argc && code == CLI_OK; i++) {
        struct kth_id of;
        if (!value_id("ID", cli->argv[i], &of)) return CLI_USAGE;
        code = rerun_exact(cli, &of, cli->argv[i]);
    }
    return code;
}

static int rerun_run(struct cli *cli)
{
    struct buffer args;
    if (!cli_read(cli) || !cli_excludes(cli, "args", "args-file")) return CLI_USAGE;
    if ((given.args != NULL || given.args_file != NULL || cli_given(cli, "id")) && cli->argc > 1) {
        return cli_usage(cli, "--args, --args-file and --id apply to one job, but %d were given",
                         cli->argc);
    }
    if (given.args != NULL) {
        if (given.args[0] == '\0') {
            return cli_usage(
                cli, "--args is empty; to remove the arguments, pass --args-file /dev/null");
        }
        return args_check(given.args) ? rerun_corrected(cli, slice_text(given.args)) : CLI_USAGE;
    }
    if (given.args_file == NULL) {
        return given.queue == NULL ? rerun_unchanged(cli) : cli_change_each_id(cli, rerun_in_queue);
    }
    if (!args_file_read(given.args_file, &args)) return CLI_USAGE;
    int code = rerun_corrected(cli, buffer_slice(&args));
    buffer_release(&args);
    return code;
}

const struct cli_command command_rerun = {
    "rerun", "ID...",
    "run a finished job again; --args corrects its arguments\n"
    "The command enqueues a copy of each job and prints its id. A callback job or a dependent\n"
    "then reads the result of an exact copy instead of the original's.\n\n"
    "A copy with other arguments or --queue keeps the task, group, priority, tags, metadata,\n"
    "attempt limit and lease. It has no unique key, batch, dependencies, expiry or checkpoint.\n",
    flags, rerun_run};
