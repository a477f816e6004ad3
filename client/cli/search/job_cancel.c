/* The cancels of one page are one command, so no worker can claim a job between them. With several pages,
 * a silent first pass cancels the jobs that an earlier page could unblock. A cancel is idempotent, so the
 * pages then report those jobs like any other. */
#include "client/cli/search/job_cancel.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/cli/ids/id_actions.h"
#include "client/cli/output.h"
#include "raft_fsm/command/job_options.h"
#include "rpc/client/bulk/bulk_passes.h"
#include "rpc/client/bulk/dependent_window.h"
#include "rpc/client/call_sequence.h"

static void encode(struct id_page *page, struct id_row *row)
{
    const uint8_t flags = cli_given(page->cli, "request") ? CANCEL_REQUEST : 0;
    command_encode_cancel(id_row_begin(page, row, ID_ACTION),
                          &(struct command_cancel){.id = row->id, .flags = flags});
}

/* ---- The first pass ---- */

static struct {
    struct dependent_window cleanups;
    struct buffer ordered; /* The ids of the other waiting jobs of ordered groups. */
    bool has_head;         /* One of the ids blocks its ordered group. */
} blocked;

static bool blocked_add(const struct kth_job *job)
{
    const enum bulk_role role = bulk_role_of(job);
    blocked.has_head |= role == ROLE_HEAD;
    if (role == ROLE_HEAD || job->state == KTH_JOB_EXECUTING) return true;
    if (role == ROLE_CLEANUP) return dependent_window_add(&blocked.cleanups, job);
    if (call_sequence_group(job) != 0) buffer_put(&blocked.ordered, &job->id, sizeof job->id);
    return !blocked.ordered.failed && dependent_window_add_bridge(&blocked.cleanups, job);
}

static void find_blocked(struct id_page *page)
{
    if (!id_page_look_up(page)) return;
    for (size_t i = 0; i < page->count; i++) {
        const struct kth_job *job = page->rows[i]->job;
        bool is_unfinished = job != NULL && job->state < KTH_JOB_COMPLETED;
        if (is_unfinished && !blocked_add(job)) (void)output_check_alloc(NULL);
    }
}

/* Prints only a timeout, because the job's page reports any other outcome. */
static int print_timeout(struct cli *cli, struct id_row *row)
{
    int code = cli_exit_of(row->outcome->status);
    bool is_timeout = code == CLI_UNREACHABLE || code == CLI_UNKNOWN;
    return is_timeout ? id_row_failed(cli, row, row->outcome) : code;
}

static void flush(struct id_page *page)
{
    id_page_act(page, &(struct id_action){.encode = encode, .print = print_timeout});
    id_page_clear(page);
}

static void cancel_blocked(struct id_page *page)
{
    static struct action_plan plan; /* Too large for the stack. */
    const struct kth_id *ordered = (const void *)blocked.ordered.data;
    if (!dependent_window_sort(&blocked.cleanups)) (void)output_check_alloc(NULL);
    while (!dependent_window_is_empty(&blocked.cleanups)) {
        plan.count = 0;
        dependent_window_take(&blocked.cleanups, &plan);
        for (size_t i = 0; i < plan.count; i++) {
            (void)id_page_add(page, &plan.jobs[i].id);
        }
        flush(page);
    }
    for (size_t i = 0; blocked.has_head && i < blocked.ordered.size / sizeof *ordered; i++) {
        (void)id_page_add(page, &ordered[i]);
        if (page->count == ID_PAGE_ROWS_MAX) flush(page);
    }
    flush(page);
}

/* Runs the first pass with @page. Returns CLI_OK unless the command must end. */
static int first_pass_run(struct id_page *page)
{
    static_assert(ACTION_PLAN_JOBS_MAX <= ID_PAGE_ROWS_MAX, "a page must hold a plan");
    dependent_window_init(&blocked.cleanups);
    blocked.cleanups.cancels = true;
    buffer_init(&blocked.ordered, (size_t)page->cli->argc * sizeof(struct kth_id));
    int code = id_pages_run(page->cli, &(struct id_command){.run = find_blocked});
    if (code == CLI_OK) cancel_blocked(page);
    dependent_window_release(&blocked.cleanups);
    buffer_release(&blocked.ordered);
    return page->is_over ? id_page_exit_code(page) : code;
}

/* ---- The pages ---- */

static void ask_if_given_up(struct id_page *page, struct id_row *row)
{
    command_encode_query_job_row(id_row_begin(page, row, ID_JOB),
                                 &(struct query_job_row){.id = row->id});
}

/* Prints a notice if the cancelled job had been stopped. The notice needs a readable job. */
static void report_if_given_up(const struct id_row *row)
{
    struct kth_job job;
    struct job_link link;
    if (id_call_job(&row->calls[ID_JOB], &job) && job.state == KTH_JOB_CANCELLED &&
        job_link_find(slice_of(job.options.data, job.options.size), &link) && !link.resumes) {
        cli_message("%s: the job is given up, so it will not resume", row->text);
    }
}

static int print(struct cli *cli, struct id_row *row)
{
    uint8_t state = 0;
    int code = id_row_state(cli, row, &state);
    if (row->outcome->status == KTH_ERR_EXECUTING) {
        cli_message("the job is running; pass --request to ask its worker to stop it");
    }
    if (code != CLI_OK) return code;
    if (state == KTH_JOB_CANCELLED) report_if_given_up(row);
    if (cli->json) return job_state_print(cli, &row->id, state, NULL);
    if (cli->argc > 1) (void)printf("%s: ", row->text);
    (void)puts(state == KTH_JOB_CANCELLED ? "cancelled" : "cancel requested");
    return CLI_OK;
}

static void cancel_page(struct id_page *page)
{
    id_page_act(page, &(struct id_action){encode, ask_if_given_up, print});
}

int job_cancel_arguments(struct cli *cli)
{
    static const struct id_command command = {.run = cancel_page, .changes = true};
    struct id_page first = {.cli = cli, .command = &command};
    int code = (size_t)cli->argc > ID_PAGE_ROWS_MAX ? first_pass_run(&first) : CLI_OK;
    if (code != CLI_OK) return code;
    return cli_exit_after(first.has_succeeded, id_pages_run(cli, &command));
}
