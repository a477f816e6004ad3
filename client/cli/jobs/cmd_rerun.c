/* cmd_rerun.c - `kathikon rerun`: enqueues a copy of a finished job.
 *
 * The cluster creates an exact copy itself. Any other copy is an ordinary enqueue. */
#include <kathikon/groups.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/cli/commands.h"
#include "client/cli/ids/id_actions.h"
#include "client/cli/jobs/args_file.h"
#include "client/cli/jobs/cmd_job.h"
#include "client/cli/output.h"
#include "client/lib/core/client.h"
#include "raft_fsm/base/limits.h"

#define DEAD_LETTER_NAMES_BYTES_MAX (16u << 20)

static struct {
    const char *args;
    const char *args_file;
    const char *queue;
    struct kth_id id;
    const struct slice *new_args; /* NULL: the copy keeps the arguments. */
} given;

static const struct cli_flag flags[] = {
    {"args", "TEXT", "corrected arguments, which replace all of the job's arguments",
     .text = &given.args},
    {"args-file", "FILE", "read the corrected arguments from a file (- for stdin)",
     .text = &given.args_file},
    {"queue", "NAME", "queue of the copy (default: the job's current queue)", .text = &given.queue},
    {"id", "ID", "id of the copy, used as an idempotency key", .id = &given.id},
    CLI_FLAGS_END};

/* The memory for the strings of a new job. */
struct job_copy {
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

/* Describes a copy of @original in @job and @rules, which borrow from @original and @copy. */
static void copy_init(struct job_copy *copy, const struct kth_job *original,
                      struct kth_new_job *job, struct kth_job_rules *rules)
{
    const struct slice args = given.new_args != NULL
                                  ? *given.new_args
                                  : slice_of(original->args.data, original->args.size);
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
    kth_job_rules(original, rules, copy->group);
    rules->expires_at_ms = 0;
    rules->expires_in_ms = 0;
}

static void report_omission(bool is_omitted, const char *what)
{
    if (is_omitted) cli_message("the copy leaves out the original job's %s", what);
}

static void report_omissions(const struct id_row *row)
{
    const struct kth_job *original = row->job;
    struct kth_unique unique;
    struct kth_id ids[KTH_AFTER];
    struct kth_job_rules rules;
    char group[KTH_GROUP_SIZE];
    kth_job_rules(original, &rules, group);
    report_omission(kth_job_unique(original, &unique), "unique key");
    report_omission(kth_job_batch(original, ids), "batch");
    report_omission(kth_job_after(original, ids, NULL) > 0, "dependencies");
    report_omission(rules.expires_at_ms != 0 || rules.expires_in_ms != 0, "expiry");
    report_omission(id_row_checkpoint(row).size > 0, "checkpoint");
}

/* Appends the queues that the dead-letter rules of the visible queues name to @names. */
static void dead_letter_queues_fetch(struct kth_client *client, struct buffer *names)
{
    struct query_queue_facts query = {.limit = KTH_PAGE_MAX};
    struct reader page;
    struct queue_rules_row row;
    struct call call;
    client_query(client, &call);
    do {
        buffer_clear(&call.command);
        command_encode_query_queue_facts(&call.command, &query);
        call_reset(&call); /* Frees the previous page, which held the cursor. */
        if (client_request(client, &call) != KTH_OK) break;
        reader_init(&page, call.body);
        for (uint16_t left = read_u16(&page); left > 0 && queue_rules_row_next(&page, &row);
             left--) {
            const struct slice name = row.attributes.dead_letter_queue;
            if (name.size > 0) buffer_put_slice16(names, name);
        }
        query.cursor = read_slice16(&page);
    } while (reader_done(&page) && query.cursor.size > 0);
    call_release(&call);
}

static bool is_dead_letter_queue(struct kth_client *client, struct slice queue)
{
    static struct buffer names;
    struct reader reader;
    if (names.size_max == 0) {
        buffer_init(&names, DEAD_LETTER_NAMES_BYTES_MAX);
        dead_letter_queues_fetch(client, &names);
    }
    reader_init(&reader, buffer_slice(&names));
    for (struct slice name; (name = read_slice16(&reader)).size > 0;) {
        if (slice_equal(name, queue)) return true;
    }
    return false;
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

/* ---- Copies with changes ---- */

/* The copies of one page. */
struct copies {
    size_t count;
    struct job_copy *memory;
    struct kth_new_job *jobs;
    struct kth_job_rules *rules;
    enum kth_status status; /* Of the whole enqueue. */
    char error[CLIENT_ERROR_SIZE];
};

/* Prints the outcome of @row, whose context is its copy if it has one. Returns the exit code. */
static int copy_report(const struct cli *cli, const struct id_row *row, const struct copies *copies)
{
    const struct kth_new_job *copy = row->context;
    if (row->job == NULL) return id_row_failed(cli, row, &row->calls[ID_JOB]);
    if (copy == NULL) {
        cli_message(
            "the job is still %s, so both it and the copy could run; first run kathikon cancel %s",
            kth_job_state_text(row->job->state), row->text);
        return CLI_REFUSED;
    }
    if (copy->status != KTH_OK && copy->status != KTH_ERR_EXISTS) {
        bool has_own_error = copies->status == KTH_OK ||
                             (copy->status != KTH_ERR_UNKNOWN && copy->status != copies->status);
        return enqueue_failed(cli, copy,
                              client_fail(cli->client,
                                          has_own_error ? copy->status : copies->status, "%s",
                                          has_own_error ? copy->error : copies->error));
    }
    int code = copy_print(cli, &copy->id, &row->job->id);
    report_omissions(row);
    report_dead_letter_queue(cli->client, row->job);
    if (row->job->state == KTH_JOB_DISCARDED) {
        cli_message("a bulk retry would still run the original job; to prevent that, run "
                    "kathikon delete %s",
                    row->text);
    }
    return code;
}

/* Returns true if the cluster has or may have stored the copy of @row. */
static bool copy_may_exist(const struct id_row *row, const struct copies *copies)
{
    const struct kth_new_job *copy = row->context;
    if (copy == NULL) return false;
    return copy->status == KTH_OK ||
           (copy->status == KTH_ERR_UNKNOWN && copies->status == KTH_ERR_UNKNOWN);
}

static void rerun_changed(struct id_page *page)
{
    struct kth_client *client = page->cli->client;
    struct copies copies = {
        .memory = output_check_alloc(calloc(page->count, sizeof *copies.memory)),
        .jobs = output_check_alloc(calloc(page->count, sizeof *copies.jobs)),
        .rules = output_check_alloc(calloc(page->count, sizeof *copies.rules)),
    };
    id_page_get_jobs(page);
    for (size_t i = 0; i < page->count; i++) {
        struct id_row *row = page->rows[i];
        if (row->job == NULL || row->job->state < KTH_JOB_COMPLETED) continue;
        const size_t at = copies.count++;
        copy_init(&copies.memory[at], row->job, &copies.jobs[at], &copies.rules[at]);
        row->context = &copies.jobs[at];
        id_row_ask_checkpoint(page, row);
    }
    id_page_send(page, 0, page->count);
    copies.status = kth_enqueue_many_with(client, copies.jobs, copies.rules, copies.count);
    (void)snprintf(copies.error, sizeof copies.error, "%s", kth_client_error(client));
    for (size_t i = 0; i < page->count; i++) {
        struct id_row *row = page->rows[i];
        if (page->is_over && !copy_may_exist(row, &copies)) continue;
        id_page_record(page, row, copy_report(page->cli, row, &copies));
    }
    free(copies.memory);
    free(copies.jobs);
    free(copies.rules);
}

/* Enqueues copies with @args, or with the jobs' own arguments if @args is NULL. */
static int rerun_with(struct cli *cli, const struct slice *args)
{
    given.new_args = args;
    int code = id_pages_run(
        cli, &(struct id_command){.run = rerun_changed, .changes = true, .reads_records = true});
    given.new_args = NULL;
    return code;
}

/* ---- Exact copies ---- */

/* Finds the unfinished job that an exact copy for @row may replace. Returns false if there is none. */
static bool replaceable_find(const struct id_row *row, struct kth_job *holder_out)
{
    struct kth_unique unique;
    return id_call_job(&row->calls[ID_HOLDER], holder_out) &&
           holder_out->state < KTH_JOB_COMPLETED && kth_job_unique(row->job, &unique) &&
           unique.replace;
}

static bool may_be_rejected(const struct id_page *page, const struct id_row *row)
{
    const struct call *query = &row->calls[ID_HOLDER];
    struct kth_job holder;
    if (!id_row_is_permitted(page, row, PERMISSION_MANAGE)) return true;
    if (row->job->state < KTH_JOB_COMPLETED) return true;
    if (query->state != CALL_DONE || query->status == KTH_ERR_NOT_FOUND) return false;
    return !replaceable_find(row, &holder) || holder.token != 0; /* It may be busy. */
}

static void exact_encode(struct id_page *page, struct id_row *row)
{
    struct kth_id *id = row->context;
    *id = given.id;
    if (kth_id_is_zero(id)) kth_id_new(id);
    command_encode_rerun(id_row_begin(page, row, ID_ACTION),
                         &(struct command_rerun){.of = row->id, .id = *id});
}

static void ask_if_replaced(struct id_page *page, struct id_row *row)
{
    struct kth_job holder;
    if (!replaceable_find(row, &holder)) return;
    command_encode_query_job_row(id_row_begin(page, row, ID_HOLDER),
                                 &(struct query_job_row){.id = holder.id});
    row->calls[ID_HOLDER].accepts_hidden = true;
}

/* Prints the outcome of an exact copy. The notices need a readable job. */
static int exact_print(struct cli *cli, struct id_row *row)
{
    const struct call *query = &row->calls[ID_HOLDER];
    struct kth_job holder;
    uint8_t state;
    int code = id_row_state(cli, row, &state);
    if (code != CLI_OK) return code;
    code = copy_print(cli, row->context, &row->id);
    if (query->type == QUERY_JOB_ROW && id_call_job(query, &holder) &&
        holder.state == KTH_JOB_CANCELLED) {
        char text[KTH_ID_TEXT_SIZE];
        kth_id_format(&holder.id, text);
        cli_message("the copy replaced job %s, which was waiting with the same unique key; if you "
                    "still need that job, run kathikon rerun %s",
                    text, text);
    }
    if (row->job != NULL) report_dead_letter_queue(cli->client, row->job);
    return code;
}

static void rerun_exact(struct id_page *page)
{
    static struct kth_id copy_ids[ID_PAGE_ROWS_MAX];
    if (!id_page_look_up(page)) return;
    for (size_t i = 0; i < page->count; i++) {
        if (id_page_repeats_key(page, i)) page->count = i; /* The earlier copy takes the key. */
    }
    id_page_find_holders(page);
    for (size_t i = 0; i < page->count; i++) {
        struct id_row *row = page->rows[i];
        if (i > 0 && row->calls[ID_HOLDER].status == KTH_ERR_NOMEM) page->count = i;
        row->context = &copy_ids[i];
        row->ends_round = may_be_rejected(page, row);
    }
    id_page_act(page, &(struct id_action){exact_encode, ask_if_replaced, exact_print});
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
        const struct slice text = slice_text(given.args);
        return args_check(given.args) ? rerun_with(cli, &text) : CLI_USAGE;
    }
    if (given.args_file == NULL) {
        static const struct id_command exact = {.run = rerun_exact, .changes = true, .stops = true};
        return given.queue == NULL ? id_pages_run(cli, &exact) : rerun_with(cli, NULL);
    }
    if (!args_file_read(given.args_file, &args)) return CLI_USAGE;
    const struct slice bytes = buffer_slice(&args);
    int code = rerun_with(cli, &bytes);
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
