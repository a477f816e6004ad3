/* cmd_cron.c - `kathikon cron list`, `show`, `pause`, `resume`, `delete` and `run`. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/commands.h"
#include "client/cli/jobs/job_flags.h"
#include "client/cli/jobs/rule_flags.h"
#include "client/cli/output.h"
#include "client/cli/shared_flags.h"

#define OPTION_WIDTH 4096u /* The size limit of metadata, which is the largest option. */

static const char *const missed_names[] = {"skip", "once", "all"};

/* ---- Output ---- */

/* Returns a job with the options of @schedule, for the functions that read a job's options. */
static struct kth_job job_of(const struct kth_schedule *schedule)
{
    return (struct kth_job){.options = schedule->options};
}

static void past_put(const struct kth_schedule_past *past)
{
    output_object(NULL);
    output_number("occurrence_ms", past->occurrence_ms);
    output_number("at_ms", past->at_ms);
    output_text("outcome", kth_schedule_outcome_text(past->outcome));
    output_number("missed", past->missed);
    output_id("job", &past->job);
    output_object_end();
}

static void schedule_put(const struct kth_schedule *schedule)
{
    struct kth_job_rules rules;
    char group[KTH_GROUP_SIZE];
    kth_schedule_rules(schedule, &rules, group);
    output_text("name", schedule->name);
    output_text("cron", schedule->cron);
    output_text("zone", schedule->zone);
    output_text("missed", missed_names[schedule->missed % 3]);
    output_bool("skip_overlap", schedule->skip_overlap);
    output_bool("paused", schedule->paused);
    bool is_due = schedule->due_at_ms != 0 && schedule->due_at_ms != KTH_NEVER;
    output_known("due_at_ms", is_due, schedule->due_at_ms);
    output_number("jobs", schedule->jobs);
    output_text("queue", schedule->queue);
    output_text("worker", schedule->worker);
    if (schedule->args.data == NULL) {
        output_bool("contents_hidden", true);
    } else {
        output_bytes("args", &schedule->args);
    }
    output_number("priority", schedule->priority);
    output_number("max_attempts", schedule->max_attempts);
    output_number("lease_ms", schedule->lease_ms);
    job_rules_output(&rules);
    output_array("past");
    for (uint32_t i = 0; i < schedule->past_count; i++) {
        past_put(&schedule->past[i]);
    }
    output_array_end();
}

/* Adds the settings that only `cron show` has. */
static void options_put(const struct kth_schedule *schedule)
{
    const struct kth_job job = job_of(schedule);
    struct kth_unique unique;
    char until[UNTIL_TEXT_SIZE];
    output_tags(&job);
    if (!kth_job_unique(&job, &unique)) return;
    output_bytes("unique_key", &unique.key);
    output_text("unique_until", job_until_text(&unique, until));
    output_bool("unique_replace", unique.replace);
}

static const char *due_text(const struct kth_schedule *schedule, char text[TIME_TEXT_SIZE])
{
    if (schedule->paused) return "paused";
    if (schedule->due_at_ms == KTH_NEVER) return "never";
    return time_text(schedule->due_at_ms, text);
}

static void print_field(const char *name, const char *value)
{
    char *text = sanitize_copy(value);
    (void)printf("%-14s%s\n", name, text);
    free(text);
}

static void print_bytes(const char *name, const struct kth_bytes *value)
{
    char text[OPTION_WIDTH + 4];
    (void)printf("%-14s%s\n", name, sanitize_text(value, OPTION_WIDTH, text));
}

static void print_or_inherited(const char *name, uint32_t number, const char *unit)
{
    if (number == 0) {
        print_field(name, "set by the queue");
    } else {
        (void)printf("%-14s%" PRIu32 "%s\n", name, number, unit);
    }
}

/* Prints the settings that only a terminal gets, because scripts read the piped lines. */
static void options_print(const struct kth_schedule *schedule)
{
    const struct kth_job job = job_of(schedule);
    const struct kth_bytes meta = kth_job_meta(&job);
    struct kth_bytes tags[KTH_JOB_TAGS_MAX];
    struct kth_unique unique;
    char until[UNTIL_TEXT_SIZE];
    (void)printf("%-14s%u\n", "priority", schedule->priority);
    print_or_inherited("max attempts", schedule->max_attempts, "");
    print_or_inherited("lease", schedule->lease_ms, " ms");
    uint32_t count = kth_job_tags(&job, tags);
    for (uint32_t i = 0; i < count; i++) {
        print_bytes("tag", &tags[i]);
    }
    if (meta.size > 0) print_bytes("meta", &meta);
    if (!kth_job_unique(&job, &unique)) return;
    print_bytes("unique key", &unique.key);
    print_field("unique until", job_until_text(&unique, until));
    print_field("replace", unique.replace ? "yes" : "no");
}

static void schedule_print(const struct kth_schedule *schedule)
{
    struct kth_job_rules rules;
    char group[KTH_GROUP_SIZE];
    char due[TIME_TEXT_SIZE];
    char at[TIME_TEXT_SIZE];
    char id[KTH_ID_TEXT_SIZE];
    char args[84];
    print_field("name", schedule->name);
    print_field("cron", schedule->cron);
    print_field("zone", schedule->zone);
    print_field("next", due_text(schedule, due));
    print_field("queue", schedule->queue);
    print_field("worker", schedule->worker);
    print_field("args",
                schedule->args.data == NULL ? "Hidden" : sanitize_text(&schedule->args, 80, args));
    print_field("missed", missed_names[schedule->missed % 3]);
    (void)printf("%-14s%s\n%-14s%" PRIu64 "\n", "overlap",
                 schedule->skip_overlap ? "skip" : "allow", "jobs made", schedule->jobs);
    if (output_columns() != 0) options_print(schedule);
    kth_schedule_rules(schedule, &rules, group);
    job_rules_print(&rules);
    for (uint32_t i = 0; i < schedule->past_count; i++) {
        const struct kth_schedule_past *past = &schedule->past[i];
        id[0] = '\0';
        if (!kth_id_is_zero(&past->job)) kth_id_format(&past->job, id);
        (void)printf("  %s  %s", time_text(past->at_ms, at),
                     kth_schedule_outcome_text(past->outcome));
        if (past->missed > 0) (void)printf(" %" PRIu32, past->missed);
        (void)printf("  %s\n", id);
    }
}

static int list_print(const struct cli *cli, const struct kth_schedule_list *list)
{
    if (cli->json) {
        output_open();
        output_array("schedules");
        for (size_t i = 0; i < list->count; i++) {
            output_object(NULL);
            schedule_put(&list->schedules[i]);
            output_object_end();
        }
        output_array_end();
        output_text("cursor", list->cursor);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    struct table table;
    table_init(&table, "NAME,CRON,ZONE,!NEXT|NEXT RUN,?QUEUE,WORKER|TASK,?>JOBS|RUNS");
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_schedule *schedule = &list->schedules[i];
        table_cell(&table, "%s", schedule->name);
        table_cell(&table, "%s", schedule->cron);
        table_cell(&table, "%s", schedule->zone);
        if (schedule->paused || schedule->due_at_ms == KTH_NEVER) {
            char due[TIME_TEXT_SIZE];
            table_cell(&table, "%s", due_text(schedule, due));
        } else {
            table_time(&table, schedule->due_at_ms);
        }
        table_cell(&table, "%s", schedule->queue);
        table_cell(&table, "%s", schedule->worker);
        table_cell(&table, "%" PRIu64, schedule->jobs);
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
    struct kth_schedule_list *found = NULL;
    enum kth_status status = kth_schedules(cli->client, page.limit, page.cursor, &found);
    if (status != KTH_OK) return cli_failed(cli, "cron list", status);
    int code = list_print(cli, found);
    kth_schedule_list_free(found);
    return code;
}

/* ---- list, show, pause, resume, delete, run ---- */

const struct cli_command command_cron_list = {"cron list", "", "list cron schedules", page_flags,
                                              list_run};

static int show_run(struct cli *cli)
{
    struct kth_schedule_list *found = NULL;
    if (!cli_begin(cli)) return CLI_USAGE;
    const char *name = cli->argv[0];
    enum kth_status status = kth_schedule(cli->client, name, &found);
    if (status != KTH_OK) return cli_failed(cli, name, status);
    int code = CLI_OK;
    if (cli->json) {
        output_open();
        schedule_put(&found->schedules[0]);
        options_put(&found->schedules[0]);
        code = output_close() ? CLI_OK : CLI_REFUSED;
    } else {
        schedule_print(&found->schedules[0]);
    }
    kth_schedule_list_free(found);
    return code;
}

const struct cli_command command_cron_show = {
    "cron show", "NAME",
    "show a schedule, its job and its recent runs\n"
    "Piped text omits some of the job's options, so scripts should pass --json.\n",
    NULL, show_run};

static int pause_or_resume(struct cli *cli)
{
    bool paused = cli->command == &command_cron_pause;
    if (!cli_begin(cli)) return CLI_USAGE;
    enum kth_status status = kth_schedule_pause(cli->client, cli->argv[0], paused);
    return output_done(cli, "schedule", status, paused ? "paused" : "resumed");
}

const struct cli_command command_cron_pause = {"cron pause", "NAME", "pause a schedule", NULL,
                                               pause_or_resume};
const struct cli_command command_cron_resume = {"cron resume", "NAME", "resume a paused schedule",
                                                NULL, pause_or_resume};

static int delete_run(struct cli *cli)
{
    if (!cli_read(cli)) return CLI_USAGE;
    const char *name = cli->argv[0];
    int code = cli_confirm(cli, "this will delete the schedule '%.128s'", name);
    if (code != CLI_OK) return code;
    if (!cli_connect(cli)) return CLI_USAGE;
    enum kth_status status = kth_schedule_delete(cli->client, name);
    return output_done(cli, "schedule", status, "deleted");
}

const struct cli_command command_cron_delete = {"cron delete", "NAME", "delete a schedule", NULL,
                                                delete_run};

static struct kth_id id_to_run;

static const struct cli_flag run_flags[] = {
    {"id", "ID", "job id, used as an idempotency key", .id = &id_to_run}, CLI_FLAGS_END};

static int run_run(struct cli *cli)
{
    char text[KTH_ID_TEXT_SIZE];
    uint8_t state = 0;
    if (!cli_begin(cli)) return CLI_USAGE;
    const char *name = cli->argv[0];
    enum kth_status status = kth_schedule_run(cli->client, name, &id_to_run, &state);
    kth_id_format(&id_to_run, text);
    if (status == KTH_ERR_UNKNOWN) {
        cli_message(
            "to retry safely, run the command again with --id %s; this cannot create a second job",
            text);
    }
    if (status != KTH_OK) return cli_failed(cli, name, status);
    if (cli->json) {
        output_open();
        output_text("schedule", name);
        output_text("id", text);
        output_text("state", state == 0 ? "gone" : kth_job_state_text(state));
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    return printf("%s\n", text) < 0 ? CLI_REFUSED : CLI_OK;
}

const struct cli_command command_cron_run = {
    "cron run", "NAME", "enqueue a schedule's job now and print its id", run_flags, run_run};
