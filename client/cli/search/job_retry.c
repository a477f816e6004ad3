#include "client/cli/search/job_retry.h"

#include "client/cli/ids/id_actions.h"
#include "client/cli/output.h"
#include "client/cli/search/retry_graph.h"
#include "raft_fsm/command/job_options.h"
#include "rpc/client/action_plan.h"

static uint8_t retry_flags;

static void encode(struct id_page *page, struct id_row *row, bool is_strict)
{
    const uint8_t flags = is_strict ? retry_flags | RETRY_STRICT : retry_flags;
    command_encode_retry(id_row_begin(page, row, ID_ACTION),
                         &(struct command_retry){.id = row->id, .flags = flags, .reports = true});
}

static int print(struct cli *cli, struct id_row *row)
{
    struct moved_result moved = {};
    struct retry_report report = {};
    if (row->outcome->status != KTH_OK) return id_row_failed(cli, row, row->outcome);
    if (moved_report_decode(row->outcome->body, &moved, &report) != KTH_OK) {
        return cli_failed(cli, row->text, client_fail_format(cli->client, "a retry request"));
    }
    if (row->outcome != &row->calls[ID_ACTION]) report.resumed = 0; /* A repeated id. */
    return job_state_print(cli, &row->id, moved.state, &report);
}

/* ---- Foreseeing rejections ---- */

/* Returns true if the cluster's feature level is known to give each replaced job a link. */
static bool links_replaced_jobs(struct kth_client *client)
{
    static struct kth_stats stats;
    static bool has_asked;
    if (!has_asked && kth_stats(client, &stats) != KTH_OK) stats.level = 0;
    has_asked = true;
    return stats.level >= FEATURE_HAND_OVERS;
}

static bool state_allows_retry(struct kth_client *client, const struct kth_job *job)
{
    struct kth_unique unique;
    struct job_link link;
    const uint32_t events = job->history_count;
    if (job->state == KTH_JOB_SCHEDULED) {
        return events > 0 && job->history[events - 1].event == KTH_EVENT_RETRIED;
    }
    if (job->state != KTH_JOB_CANCELLED) {
        return job->state != KTH_JOB_EXECUTING && job->state != KTH_JOB_COMPLETED;
    }
    if (job_link_find(slice_of(job->options.data, job->options.size), &link)) {
        return link.kind != LINK_REPLACED;
    }
    return !kth_job_unique(job, &unique) || links_replaced_jobs(client);
}

/* Returns true if another job may hold the unique key of the job in row @index at its retry. */
static bool key_may_be_held(const struct id_page *page, size_t index)
{
    const struct id_row *row = page->rows[index];
    const struct call *query = &row->calls[ID_HOLDER];
    struct kth_job holder;
    if (query->state != CALL_DONE) return false;
    bool is_free = query->status == KTH_ERR_NOT_FOUND ||
                   (id_call_job(query, &holder) && kth_id_equal(&holder.id, &row->id));
    return !is_free || id_page_repeats_key(page, index);
}

/* Ends a round at each row of the looked-up @page whose retry may be rejected. */
static void foresee_rejections(struct id_page *page)
{
    id_page_find_holders(page);
    for (size_t i = 0; i < page->count; i++) {
        struct id_row *row = page->rows[i];
        row->ends_round = !id_row_is_permitted(page, row, PERMISSION_OPERATE) ||
                          !state_allows_retry(page->cli->client, row->job) ||
                          key_may_be_held(page, i);
    }
}

/* ---- Stopping at the first rejection ---- */

static struct action_plan plan; /* Too large for the stack. */

/* Sorts the rows, so that dependencies come first. A job that was not found keeps its place. */
static void sort_rows(struct id_page *page)
{
    static_assert(ID_PAGE_ROWS_MAX <= ACTION_PLAN_JOBS_MAX, "a plan must hold a page");
    struct id_row *given[ID_PAGE_ROWS_MAX];
    plan.count = page->count;
    for (size_t i = 0; i < page->count; i++) {
        given[i] = page->rows[i];
        plan.jobs[i] = (struct planned_job){.wave = 0};
        if (given[i]->job != NULL) action_plan_set(&plan, i, given[i]->job);
    }
    action_plan_sort(&plan);
    for (size_t i = 0; i < plan.count; i++) {
        page->rows[i] = given[plan.jobs[i].row];
        page->rows[i]->context = &plan.jobs[i];
    }
}

static void encode_planned(struct id_page *page, struct id_row *row)
{
    const struct planned_job *planned = row->context;
    encode(page, row, planned->is_strict);
}

static void retry_page(struct id_page *page)
{
    if (page->cli->argc > 1 && !id_page_look_up(page)) return;
    sort_rows(page);
    foresee_rejections(page);
    id_page_act(page, &(struct id_action){.encode = encode_planned, .print = print});
}

int job_retry_arguments(struct cli *cli, uint8_t flags)
{
    retry_flags = flags;
    if (!action_plan_init(&plan, true)) (void)output_check_alloc(NULL);
    int code =
        id_pages_run(cli, &(struct id_command){.run = retry_page, .changes = true, .stops = true});
    action_plan_release(&plan);
    return code;
}

/* ---- Continuing after a rejection ---- */

static struct retry_graph graph;

/* Adds the jobs of @page to the graph. Returns the exit code. */
static int graph_add_page(struct id_page *page)
{
    if (!id_page_look_up(page)) return id_page_exit_code(page);
    for (size_t i = 0; i < page->count; i++) {
        const struct id_row *row = page->rows[i];
        const struct call *lookup = &row->calls[ID_JOB];
        if (row->job != NULL) {
            retry_graph_add(&graph, row->job);
        } else if (lookup->status == KTH_ERR_NOT_FOUND || lookup->status == KTH_ERR_REFUSED) {
            retry_graph_add(&graph, &(struct kth_job){.id = row->id});
        } else if (lookup->status != KTH_OK) {
            return id_row_failed(page->cli, row, lookup);
        } else {
            return cli_failed(page->cli, row->text,
                              client_fail_format(page->cli->client, "a job request"));
        }
    }
    return CLI_OK;
}

static int graph_build(struct id_page *page, const struct buffer *ids)
{
    const size_t count = ids->size / sizeof(struct kth_id);
    int code = CLI_OK;
    for (size_t i = 0; i < count && code == CLI_OK && !ids->failed; i++) {
        (void)id_page_add(page, (const struct kth_id *)(const void *)ids->data + i);
        if (page->count < ID_PAGE_ROWS_MAX && i + 1 < count) continue;
        code = graph_add_page(page);
        id_page_clear(page);
    }
    if (code != CLI_OK || (!ids->failed && retry_graph_index(&graph))) return code;
    return cli_failed(
        page->cli, "retry",
        client_fail(page->cli->client, KTH_ERR_NOMEM, "not enough memory for the ids"));
}

static void encode_unless_blocked(struct id_page *page, struct id_row *row)
{
    struct retry_node *node = row->context;
    retry_graph_check(&graph, node);
    row->ends_round &= retry_node_can_block(node);
    if (node->state != 0 && node->blocker == NULL) {
        encode(page, row, node->is_strict);
    } else {
        retry_graph_leave(node);
    }
}

/* Prints the outcome of the row's retry, or why the job is left. Returns the exit code. */
static int print_node(struct cli *cli, struct id_row *row)
{
    struct retry_node *node = row->context;
    if (row->outcome != NULL) {
        int code = print(cli, row);
        if (code != CLI_OK) retry_graph_leave(node);
        return code;
    }
    if (node->state == 0) {
        cli_message("%s: not retried, because the job does not exist or you cannot inspect it",
                    row->text);
        return CLI_NOT_FOUND;
    }
    char blocker[KTH_ID_TEXT_SIZE];
    kth_id_format(&node->blocker->id, blocker);
    cli_message("%s: not retried, because the job must run after job %s", row->text, blocker);
    return CLI_REFUSED;
}

/* Retries the nodes in @page. The earlier pages may have changed the jobs, so they are read again. */
static void retry_nodes(struct id_page *page)
{
    if (!page->is_over && id_page_look_up(page)) {
        foresee_rejections(page);
        id_page_act(page,
                    &(struct id_action){.encode = encode_unless_blocked, .print = print_node});
    }
    for (size_t i = 0; i < page->count; i++) {
        if (page->rows[i]->is_recorded) continue;
        cli_message("%s: not retried, because the cluster has stopped responding",
                    page->rows[i]->text);
    }
    id_page_clear(page);
}

void job_retry_list_init(struct buffer *ids)
{
    buffer_init(ids, RETRY_GRAPH_JOBS_MAX * sizeof(struct kth_id));
}

int job_retry_all(struct cli *cli, const struct buffer *ids, uint8_t flags)
{
    struct id_page page = {.cli = cli, .command = &(struct id_command){.changes = true}};
    retry_flags = flags;
    retry_graph_init(&graph);
    int code = graph_build(&page, ids);
    if (code != CLI_OK) cli_message("no job was retried");
    for (struct retry_node *node; code == CLI_OK && (node = retry_graph_next(&graph)) != NULL;) {
        id_page_add(&page, &node->id)->context = node;
        if (page.count == ID_PAGE_ROWS_MAX) retry_nodes(&page);
    }
    retry_nodes(&page);
    retry_graph_release(&graph);
    return code == CLI_OK ? id_page_exit_code(&page) : code;
}
