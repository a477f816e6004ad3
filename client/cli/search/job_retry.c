#include "client/cli/search/job_retry.h"

#include <stdio.h>

#include "client/cli/output.h"
#include "client/lib/core/client.h"

/* Prints the state of a job. @report is NULL unless the action was a retry. */
static int state_print(const struct cli *cli, const struct kth_id *id, uint8_t state,
                       const struct retry_report *report)
{
    char text[KTH_ID_TEXT_SIZE];
    if (cli->json) {
        output_open();
        output_id("id", id);
        output_text("state", kth_job_state_text(state));
        if (report != NULL) output_number("resumed", report->resumed);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    kth_id_format(id, text);
    (void)printf("%s: %s", text, kth_job_state_text(state));
    if (report != NULL && report->stopped > 0) (void)printf(", stopped again");
    if (report != NULL && report->resumed > 0) (void)printf(", %u resumed", report->resumed);
    (void)putchar('\n');
    return CLI_OK;
}

int job_state_print(const struct cli *cli, const struct kth_id *id, uint8_t state)
{
    return state_print(cli, id, state, NULL);
}

int job_retry_one(struct cli *cli, const char *text, uint8_t flags, bool is_strict)
{
    struct call call;
    struct kth_id id;
    struct moved_result moved = {};
    struct retry_report report = {};
    if (!value_id("ID", text, &id)) return CLI_USAGE;
    if (!client_begin_job(cli->client, &id, &call)) return cli_failed(cli, text, KTH_ERR_MISUSE);
    if (is_strict) flags |= RETRY_STRICT;
    command_encode_retry(&call.command,
                         &(struct command_retry){.id = id, .flags = flags, .reports = true});
    enum kth_status status = client_request(cli->client, &call);
    if (status == KTH_OK && moved_report_decode(call.body, &moved, &report) != KTH_OK) {
        status = client_fail_format(cli->client, "a retry request");
    }
    call_release(&call);
    if (status != KTH_OK) return cli_failed(cli, text, status);
    return state_print(cli, &id, moved.state, &report);
}

int job_retry_add(struct cli *cli, const struct kth_id *id, struct retry_graph *graph)
{
    struct query_job_row query = {.id = *id};
    char text[KTH_ID_TEXT_SIZE];
    struct call call;
    struct kth_job job = {.id = *id};
    kth_id_format(id, text);
    client_query(cli->client, &call);
    command_encode_query_job_row(&call.command, &query);
    enum kth_status status = client_request(cli->client, &call);
    if (status == KTH_OK) status = kth_job_decode(call.body.data, call.body.size, &job);
    if (status == KTH_ERR_NOT_FOUND || status == KTH_ERR_REFUSED) status = KTH_OK;
    if (status == KTH_OK) retry_graph_add(graph, &job);
    call_release(&call);
    if (graph->nodes.failed) status = KTH_ERR_NOMEM;
    return status == KTH_OK ? CLI_OK : cli_failed(cli, text, status);
}

/* Retries the job of @node, or prints why the job is left. Returns the exit code. */
static int retry_unless_blocked(struct cli *cli, const struct retry_node *node, uint8_t flags,
                                bool is_down)
{
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(&node->id, text);
    if (node->state == 0) {
        cli_message("%s: not retried, because the job does not exist or you cannot inspect it",
                    text);
        return CLI_NOT_FOUND;
    }
    if (node->blocker != NULL) {
        char blocker[KTH_ID_TEXT_SIZE];
        kth_id_format(&node->blocker->id, blocker);
        cli_message("%s: not retried, because the job must run after job %s", text, blocker);
        return CLI_REFUSED;
    }
    if (!is_down) return job_retry_one(cli, text, flags, node->is_strict);
    cli_message("%s: not retried, because the cluster has stopped responding", text);
    return CLI_REFUSED;
}

int job_retry_all(struct cli *cli, struct retry_graph *graph, uint8_t flags)
{
    bool is_down = false;
    bool has_changed = false;
    int code = CLI_OK;
    if (!retry_graph_index(graph)) return cli_failed(cli, "retry", KTH_ERR_NOMEM);
    for (struct retry_node *node; (node = retry_graph_next(graph)) != NULL;) {
        int one = retry_unless_blocked(cli, node, flags, is_down);
        bool is_timeout = one == CLI_UNREACHABLE || one == CLI_UNKNOWN;
        /* A job that is already waiting, running or completed blocks no other job. */
        bool needed_retry = node->state == 0 || node->state >= KTH_JOB_CANCELLED;
        if (one != CLI_OK && needed_retry) retry_graph_leave(node);
        if (code == CLI_OK || is_timeout) code = one;
        is_down |= is_timeout;
        has_changed |= one == CLI_OK;
    }
    return cli_exit_after(has_changed, code);
}
