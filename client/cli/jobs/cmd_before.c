/* cmd_before.c - `kathikon before`: prints a job's upstream results, typically for its handler. */
#include <stdio.h>

#include "client/cli/cli.h"
#include "client/cli/jobs/job_result.h"
#include "client/cli/output.h"

#define PAGE 1000u

/* Returns the job's last error if the job has errors and has not completed. Otherwise returns the
 * job's result. */
static struct kth_bytes outcome_of(const struct kth_job *job)
{
    if (kth_job_result_dropped(job)) return (struct kth_bytes){"", 0};
    if (job->error_count == 0 || job->state == KTH_JOB_COMPLETED) return job->result;
    return job->errors[job->error_count - 1].reason;
}

static void print_rows(const struct kth_job_list *jobs)
{
    for (size_t i = 0; i < jobs->count; i++) {
        const struct kth_job *job = &jobs->jobs[i];
        char id[KTH_ID_TEXT_SIZE];
        char worker[256 + 4];
        char outcome[1024 + 4];
        const struct kth_bytes bytes = strip_final_newline(outcome_of(job));
        kth_id_format(&job->id, id);
        (void)printf("%s  %-9s  %s  %s\n", id, kth_job_state_text(job->state),
                     sanitize_text(&job->worker, 256, worker),
                     sanitize_text(&bytes, 1024, outcome));
    }
}

/* Prints one object per line, so that scripts can stream them. Returns false on a write error. */
static bool print_json(const struct kth_job_list *jobs)
{
    for (size_t i = 0; i < jobs->count; i++) {
        const struct kth_job *job = &jobs->jobs[i];
        output_open();
        output_id("id", &job->id);
        output_bytes("worker", &job->worker);
        output_text("state", kth_job_state_text(job->state));
        if (!kth_job_result_dropped(job)) output_bytes("result", &job->result);
        if (job->error_count > 0) {
            output_bytes("error", &job->errors[job->error_count - 1].reason);
        }
        if (!output_close()) return false;
    }
    return true;
}

/* Fetches and prints the next page. Returns false after the last page. On an error, stores the exit
 * code in *@code, and returns false unless the error is a dropped result. */
static bool print_page(struct cli *cli, const struct kth_id *id, struct kth_before **page,
                       int *code)
{
    struct kth_before *before = NULL;
    const char *cursor = *page == NULL ? NULL : (*page)->jobs->cursor;
    enum kth_status status = kth_before(cli->client, id, PAGE, cursor, &before);
    kth_before_free(*page);
    *page = before;
    if (status != KTH_OK) {
        *code = cli_failed(cli, cli->argv[0], status);
        return false;
    }
    if (!cli->json) {
        print_rows(before->jobs);
    } else if (!print_json(before->jobs)) {
        *code = CLI_REFUSED;
        return false;
    }
    for (size_t i = 0; i < before->jobs->count; i++) {
        if (job_result_report_dropped(&before->jobs->jobs[i])) *code = CLI_DROPPED;
    }
    return before->jobs->cursor != NULL;
}

static int before_run(struct cli *cli)
{
    struct kth_id id;
    struct kth_before *page = NULL;
    int code = CLI_OK;
    if (!cli_begin_with_id(cli, &id)) return CLI_USAGE;
    while (print_page(cli, &id, &page, &code)) {
    }
    if (code == CLI_OK && page->kind == KTH_BEFORE_NOTHING) {
        cli_message("nothing to show: the job has no dependencies, or it is the callback job of a "
                    "batch that was deleted");
    }
    if ((code == CLI_OK || code == CLI_DROPPED) && page->gone > 0) {
        cli_message("%llu jobs are missing from this list: they were deleted, are running again, "
                    "or you lack permission to inspect or claim them",
                    (unsigned long long)page->gone);
        code = CLI_NOT_FOUND;
    }
    kth_before_free(page);
    return code;
}

const struct cli_command command_before = {
    "before", "ID",
    "show the results of a job's dependencies or of its batch\n"
    "For a batch's callback job, the command lists the jobs in that batch. For any other job, it\n"
    "lists the job's dependencies. Each line has the id, state, task name, and result or last\n"
    "error. With --json, each line is an object. If some of those jobs were deleted, are hidden "
    "or\n"
    "are running again, the exit code is 3. If a result was dropped, it is 9.\n",
    NULL, before_run};
