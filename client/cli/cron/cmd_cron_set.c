/* cmd_cron_set.c - `kathikon cron set`: creates a schedule, or changes some of its settings.
 *
 * The command reads the schedule, applies the flags, and stores the result only if the schedule's revision
 * is unchanged. Otherwise it starts again. */
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/commands.h"
#include "client/cli/jobs/args_file.h"
#include "client/cli/jobs/job_flags.h"
#include "client/cli/jobs/rule_flags.h"
#include "client/cli/output.h"
#include "client/lib/core/client.h"
#include "client/lib/core/pending_job.h"
#include "raft_fsm/command/queries/operate.h"
#include "rpc/client/values/payload.h"
#include "rpc/json/user_input.h"

#define CONFLICTS_MAX 100u /* Each conflict means that another change has succeeded. */

/* A schedule with its job decoded. The struct owns no memory. */
struct draft {
    struct command_schedule_set set;
    struct job_fields job;
};

#define FIELD(flag, member)                                                       \
    {                                                                             \
        flag, offsetof(struct draft, member), sizeof(((struct draft *)0)->member) \
    }

/* The fields that each flag sets, and that --unset returns to their defaults. */
static const struct setting {
    const char *flag;
    size_t offset;
    size_t size;
} settings[] = {
    FIELD("args", job.spec.args),
    FIELD("args", job.spec.args_raw),
    FIELD("queue", job.spec.queue),
    FIELD("priority", job.spec.priority),
    FIELD("max-attempts", job.spec.max_attempts),
    FIELD("lease", job.spec.lease_ms),
    FIELD("tag", job.tags),
    FIELD("tag", job.tag_count),
    FIELD("meta", job.meta),
    FIELD("unique", job.unique.key),
    FIELD("unique-until", job.unique.until),
    FIELD("unique-until", job.unique.span_ms),
    FIELD("replace", job.unique.replace),
    FIELD("group", job.group.key),
    FIELD("group-limit", job.group.limit),
    FIELD("group-ordered", job.group.ordered),
    FIELD("group-rate", job.group.rate_count),
    FIELD("group-rate", job.group.rate_period_ms),
    FIELD("expires-in", job.expiry),
    FIELD("zone", set.zone),
    FIELD("missed", set.missed),
    FIELD("overlap", set.overlap),
};

#define SETTINGS (sizeof settings / sizeof *settings)

static const struct draft defaults = {.set.missed = SCHEDULE_MISSED_ONCE,
                                      .job.unique.until = KTH_UNIQUE_DONE};

/* ---- Flags ---- */

static struct draft given;
static const char *zone;
static const char *args_file;
static bool is_unset[SETTINGS];

static bool missed_parse(const char *text)
{
    static const char *const names[] = {"skip", "once", "all"};
    for (uint8_t i = 0; i < 3; i++) {
        if (strcmp(text, names[i]) != 0) continue;
        given.set.missed = i;
        return true;
    }
    cli_message("--missed: invalid value '%s'; expected 'skip', 'once' or 'all'", text);
    return false;
}

static bool overlap_parse(const char *text)
{
    bool skips = strcmp(text, "skip") == 0;
    given.set.overlap = skips ? SCHEDULE_OVERLAP_SKIP : SCHEDULE_OVERLAP_ALLOW;
    if (skips || strcmp(text, "allow") == 0) return true;
    cli_message("--overlap: invalid value '%s'; expected 'allow' or 'skip'", text);
    return false;
}

static bool unset_parse(const char *text)
{
    do {
        const struct slice name = slice_of(text, strcspn(text, ","));
        bool is_known = false;
        for (size_t i = 0; i < SETTINGS; i++) {
            if (slice_equal(name, slice_text(settings[i].flag))) is_known = is_unset[i] = true;
        }
        if (!is_known) {
            cli_message("--unset: '%.*s' is not a setting with a default; expected a flag's name "
                        "without its dashes, such as zone",
                        (int)name.size, text);
            return false;
        }
        text += name.size;
    } while (*text++ == ',');
    return true;
}

static const struct cli_flag flags[] = {
    {"worker", "NAME", "task name of the jobs (required for a new schedule)",
     .text = &job_given.job.worker, .alias = "task"},
    JOB_FLAGS,
    {"args-file", "FILE", "read the arguments from a file (- for stdin)", .text = &args_file},
    RULE_FLAGS,
    {"zone", "ZONE", "time zone, such as Europe/Berlin (default: UTC)", .text = &zone},
    {"missed", "RULE", "missed runs: `skip` them, run `once` (default), or run `all`",
     "skip|once|all", .take = missed_parse},
    {"overlap", "RULE", "`allow` (default) or `skip` a run while the last job is unfinished",
     "allow|skip", .take = overlap_parse},
    {"unset", "NAME,...", "return these settings to their defaults, such as zone,tag",
     .take = unset_parse, .is_repeatable = true},
    {"reset", .help = "return all omitted settings to their defaults"},
    CLI_FLAGS_END};

static bool is_given(const struct cli *cli, const char *flag)
{
    return cli_given(cli, flag) || (args_file != NULL && strcmp(flag, "args") == 0);
}

static bool unsets(const char *flag)
{
    for (size_t i = 0; i < SETTINGS; i++) {
        if (is_unset[i] && strcmp(settings[i].flag, flag) == 0) return true;
    }
    return false;
}

static struct slice text_or_none(const char *text)
{
    return text == NULL ? slice_of(NULL, 0) : slice_text(text);
}

static struct slice expression_of(char *argument)
{
    for (char *at = argument; *at != '\0';
         at++) { /* Crontab files may separate fields with tabs. */
        if (*at == '\t') *at = ' ';
    }
    return user_input_plain(slice_text(argument));
}

/* Fills `given`. Prints a usage error and returns false if the command line is invalid. */
static bool read_given(struct cli *cli)
{
    job_flags_begin();
    if (!cli_read(cli) || !cli_excludes(cli, "args", "args-file") || !args_check(job_given.args) ||
        !rule_flags_end(cli, false)) {
        return false;
    }
    for (size_t i = 0; i < SETTINGS; i++) {
        if (!is_unset[i] || !is_given(cli, settings[i].flag)) continue;
        (void)cli_usage(cli, "--%s and --unset %s cannot be used together", settings[i].flag,
                        settings[i].flag);
        return false;
    }
    if (cli->argc == 1 && cli->given == 0) {
        (void)cli_usage(cli, "specify a cron expression or at least one setting to change");
        return false;
    }
    const struct kth_new_job *job = job_flags_end(cli);
    given.set.name = slice_text(cli->argv[0]);
    given.set.zone = text_or_none(zone);
    if (cli->argc > 1) given.set.cron = expression_of(cli->argv[1]);
    given.job = (struct job_fields){
        .spec = {.queue = text_or_none(job->queue),
                 .worker = text_or_none(job->worker),
                 .args = slice_of(job->args, job->args_size),
                 .priority = job->priority,
                 .max_attempts = job->max_attempts,
                 .lease_ms = job->lease_ms},
        .tag_count = job->tag_count,
        .meta = slice_of(job->meta, job->meta_size),
        .unique = {.key = text_or_none(job->unique_key),
                   .until = (uint8_t)job->unique_until,
                   .span_ms = job->unique_ms,
                   .replace = job->unique_replace},
        .group = rules_group(&rules_given),
        .expiry = rules_expiry(&rules_given),
    };
    for (size_t i = 0; i < job->tag_count; i++) {
        given.job.tags[i] = slice_text(job->tags[i]);
    }
    return true;
}

/* ---- Merging ---- */

/* Returns the settings that the flags start from. @old is NULL for a new schedule. */
static struct draft base_of(const struct cli *cli, const struct schedule_row *old)
{
    struct draft draft = defaults;
    struct job_spec spec;
    draft.set.revision = SCHEDULE_REVISION_ABSENT;
    if (old == NULL) return draft;
    schedule_job_decode(old->job, &spec);
    if (!cli_given(cli, "reset")) {
        job_fields_decode(&spec, &draft.job);
        draft.set = (struct command_schedule_set){
            .zone = old->zone, .missed = old->missed, .overlap = old->overlap};
    }
    draft.set.cron = old->cron;
    draft.set.revision = old->revision;
    draft.job.spec.worker = spec.worker;
    /* An omitted queue is read back as "default", and the cluster would count that as a change. */
    if (slice_equal(spec.queue, slice_text("default"))) {
        draft.job.spec.queue = defaults.job.spec.queue;
    }
    if (draft.job.unique.key.data == NULL || unsets("unique")) {
        draft.job.unique = defaults.job.unique;
    }
    if (unsets("group")) draft.job.group = defaults.job.group;
    /* These two flags exclude each other, so either replaces the other. */
    if (cli_given(cli, "group-limit")) draft.job.group.ordered = false;
    if (cli_given(cli, "group-ordered")) draft.job.group.limit = 0;
    return draft;
}

/* Prints a usage error and returns false if a flag needs a unique key or a group that @job lacks. */
static bool has_needed_keys(const struct cli *cli, const struct job_fields *job)
{
    if (job->unique.key.data == NULL &&
        !(cli_needs(cli, "unique-until", "unique") && cli_needs(cli, "replace", "unique"))) {
        return false;
    }
    return job->group.key.data != NULL || rule_flags_end(cli, true);
}

/* Applies the flags to @draft. Prints a usage error and returns false if the result is incomplete. */
static bool merge(const struct cli *cli, struct draft *draft)
{
    const struct slice task = given.job.spec.worker;
    const struct slice old_task = draft->job.spec.worker;
    bool changes_task = task.size > 0 && old_task.size > 0 && !slice_equal(task, old_task);
    if (changes_task && !is_given(cli, "args") && !unsets("args") && !cli_given(cli, "reset")) {
        (void)cli_usage(cli, "changing a schedule's task requires --args (which may be ''), or "
                             "--reset, because the old arguments belong to the old task");
        return false;
    }
    for (size_t i = 0; i < SETTINGS; i++) {
        const struct setting *at = &settings[i];
        if (!is_unset[i] && !is_given(cli, at->flag)) continue;
        const char *from = (const char *)(is_unset[i] ? &defaults : &given);
        memcpy((char *)draft + at->offset, from + at->offset, at->size);
    }
    draft->set.name = given.set.name;
    if (cli->argc > 1) draft->set.cron = given.set.cron;
    if (task.size > 0) draft->job.spec.worker = task;
    if (draft->set.cron.data == NULL || draft->job.spec.worker.size == 0) {
        (void)cli_usage(cli, "the schedule '%.128s' does not exist; to create it, %s", cli->argv[0],
                        cli->argc == 1 ? "pass a cron expression"
                                       : "--worker is required: it sets the task name of its jobs");
        return false;
    }
    return has_needed_keys(cli, &draft->job);
}

/* ---- Requests ---- */

/* Encodes the job of @draft as a template. A key stays in its namespace, unless the command moves it. */
static enum kth_status encode_job(const struct cli *cli, const struct draft *draft,
                                  struct buffer *to)
{
    struct pending_job job;
    struct buffer options;
    const struct slice space = draft->job.unique.space;
    buffer_init(&options, KTH_OPTIONS_MAX);
    bool is_valid = pending_job_init(&job, &draft->job, &options);
    if (is_valid) {
        if (space.size > 0 && !cli_given(cli, "queue") && !unsets("queue")) {
            job_option_put(&options, JOB_OPTION_NAMESPACE, space);
        }
        job.spec.options = buffer_slice(&options);
        schedule_job_encode(to, &job.spec);
        if (options.failed) to->failed = true;
    }
    buffer_release(&options);
    return is_valid ? KTH_OK : client_fail(cli->client, job.status, "%s", job.error);
}

static enum kth_status send_set(const struct cli *cli, const struct command_schedule_set *set,
                                bool *changed_out)
{
    struct schedule_set_result result = {.what = SCHEDULE_SAME};
    struct call call;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_schedule_set(&call.command, set);
    enum kth_status status = client_request(cli->client, &call);
    if (status == KTH_OK && schedule_set_result_decode(call.body, &result) != KTH_OK) {
        status = client_fail_format(cli->client, "a schedule request");
    }
    call_release(&call);
    *changed_out = result.what != SCHEDULE_SAME;
    return status;
}

static enum kth_status store(const struct cli *cli, const struct draft *draft, bool *changed_out)
{
    struct command_schedule_set set = draft->set;
    struct buffer job;
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    enum kth_status status = encode_job(cli, draft, &job);
    if (job.failed) (void)output_check_alloc(NULL);
    set.job = buffer_slice(&job);
    if (status == KTH_OK) status = send_set(cli, &set, changed_out);
    buffer_release(&job);
    return status;
}

/* Reads the schedule with @call, which the caller must release. @row_out points into @call. */
static enum kth_status fetch(const struct cli *cli, struct call *call, struct schedule_row *row_out)
{
    struct reader reader;
    call_init(call, KTH_COMMAND_BYTES_MAX);
    command_encode_schedule_name(&call->command, QUERY_SCHEDULE, given.set.name);
    enum kth_status status = client_request(cli->client, call);
    if (status != KTH_OK) return status;
    reader_init(&reader, call->body);
    if (schedule_row_next(&reader, row_out) && !job_template_is_hidden(row_out->job)) return KTH_OK;
    return client_fail_format(cli->client, "a schedule request");
}

/* Applies `given`, and returns the exit code. */
static int set_given(const struct cli *cli)
{
    enum kth_status status = KTH_ERR_CONFLICT;
    bool changed = false;
    for (unsigned i = 0; i < CONFLICTS_MAX && status == KTH_ERR_CONFLICT; i++) {
        struct schedule_row old;
        struct call read;
        status = fetch(cli, &read, &old);
        /* A user who may not read the schedule may not change it, and the change says so. */
        bool is_new = status == KTH_ERR_NOT_FOUND || status == KTH_ERR_REFUSED;
        struct draft draft = base_of(cli, status == KTH_OK ? &old : NULL);
        bool can_store = status == KTH_OK || is_new;
        bool is_complete = can_store && merge(cli, &draft);
        if (is_complete) status = store(cli, &draft, &changed);
        call_release(&read);
        if (can_store && !is_complete) return CLI_USAGE;
    }
    return output_done(cli, "schedule", status, changed ? "set" : "as it was");
}

static int set_run(struct cli *cli)
{
    struct buffer file = {.data = NULL};
    struct buffer packed;
    if (!read_given(cli)) return CLI_USAGE;
    if (args_file != NULL) {
        if (!args_file_read(args_file, &file)) return CLI_USAGE;
        given.job.spec.args = buffer_slice(&file);
    }
    buffer_init(&packed, KTH_ARGS_MAX);
    if (buffer_reserve(&packed, given.job.spec.args.size)) {
        payload_pack_spec(&given.job.spec, &packed);
    }
    int code = cli_connect(cli) ? set_given(cli) : CLI_USAGE;
    buffer_release(&packed);
    buffer_release(&file);
    return code;
}

const struct cli_command command_cron_set = {
    "cron set", "NAME [CRON]",
    "create or change a cron schedule for a recurring job\n"
    "A new schedule needs CRON and --task. Otherwise, settings that you omit stay unchanged.\n"
    "--tag replaces all tags, and another task also needs --args or --reset.\n\n"
    "CRON is a single argument: five fields (minute, hour, day, month, weekday), an interval such\n"
    "as '@every 10s', or one of @hourly, @daily, @weekly, @monthly and @yearly.\n",
    flags, set_run};
