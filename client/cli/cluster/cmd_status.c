/* cmd_status.c - `kathikon cluster status`: the members as the leader sees them, and each node's own
 * account of its problem. */
#include <inttypes.h>
#include <stdio.h>

#include "client/cli/cluster/overview.h"
#include "client/cli/cluster/usage_output.h"
#include "client/cli/commands.h"
#include "client/cli/output.h"

/* ---- Lost members ---- */

static void lost_print(const struct overview *overview)
{
    char problem[PROBLEM_SIZE];
    for (size_t i = 0; i < overview->lost_count; i++) {
        const struct lost_report *lost = &overview->lost[i];
        cli_message("node %" PRIu64 " at %s was lost in a forced recovery: add it again, or run "
                    "kathikon cluster remove %" PRIu64 " if it will never return",
                    lost->id, lost->address, lost->id);
        if (lost_problem(lost, problem)) cli_message("warning: %s", problem);
    }
}

/* Omits the address and the key "id", because scripts such as the chart's setup.sh search the text
 * for those to find out whether a node is a member. */
static void lost_put(const struct overview *overview)
{
    char problem[PROBLEM_SIZE];
    output_array("lost_members");
    for (size_t i = 0; i < overview->lost_count; i++) {
        const struct lost_report *lost = &overview->lost[i];
        output_object(NULL);
        output_number("node", lost->id);
        output_text("problem", lost_problem(lost, problem) ? problem : NULL);
        output_object_end();
    }
    output_array_end();
}

/* ---- Output ---- */

static void member_put(const struct overview *overview, const struct kth_member *member,
                       const struct member_report *report)
{
    char problem[PROBLEM_SIZE];
    member_problem(overview, member, problem);
    output_object(NULL);
    output_number("id", member->id);
    output_bool("voter", member->voter);
    output_bool("standby", member->standby);
    output_bool("leader", member->leader);
    output_bool("self", member->self);
    output_bool("connected", member->connected);
    output_text("state", member->state);
    output_number("term", member->term);
    output_number("last_index", member->last_index);
    output_number("applied_index", member->applied_index);
    output_known("lag_ms", report->lag_ms != LAG_UNKNOWN, report->lag_ms);
    output_text("peer_address", member->peer_address);
    output_text("client_address", member->client_address);
    output_text("release", report->release[0] == '\0' ? NULL : report->release);
    output_text("problem", problem[0] == '\0' ? NULL : problem);
    output_object_end();
}

static void number_or_dash(struct table *table, bool known, uint64_t number, const char *unit)
{
    if (known) {
        table_cell(table, "%" PRIu64 "%s", number, unit);
    } else {
        table_cell(table, "-");
    }
}

static void members_print(const struct kth_member_list *list, const struct member_report *reports)
{
    struct table table;
    table_init(&table,
               "!NODE,!ROLE,!CONNECTED,>LAST|LOG INDEX,?!PEERS|PEER ADDRESS,CLIENTS|CLIENT ADDRESS,"
               ">BEHIND,RELEASE");
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_member *member = &list->members[i];
        const char *clients = member->client_address;
        table_cell(&table, "%" PRIu64 "%s", member->id, member->self ? " *" : "");
        table_cell(&table, "%s", member_role_text(member));
        table_cell(&table, "%s", member->connected ? "yes" : "no");
        number_or_dash(&table, member->last_index != 0, member->last_index, "");
        table_cell(&table, "%s", member->peer_address);
        table_cell(&table, "%s", clients[0] == '\0' ? "-" : clients);
        uint64_t lag_ms = reports[i].lag_ms;
        number_or_dash(&table, lag_ms != LAG_UNKNOWN, (lag_ms + 999) / 1000, " s");
        table_cell(&table, "%s", reports[i].release[0] == '\0' ? "-" : reports[i].release);
    }
    table_print(&table);
    (void)puts("* the node that responded");
}

static int overview_put(const struct cli *cli, const struct overview *overview)
{
    char cluster[17];
    char problem[PROBLEM_SIZE];
    output_open();
    output_array("members");
    for (size_t i = 0; i < overview->list->count; i++) {
        member_put(overview, &overview->list->members[i], &overview->reports[i]);
    }
    output_array_end();
    output_number("level", overview->level);
    output_number("level_possible", overview->level_possible);
    const struct level_report *level = &overview->level_report;
    output_known("level_raise_in_ms", level->raise_in_ms != 0, level->raise_in_ms);
    output_text("level_note", level->text[0] == '\0' ? NULL : level->text);
    usage_output_json(overview->usage);
    output_array("other_nodes");
    for (size_t i = 0; i < overview->views->count; i++) {
        const struct node_view *view = &overview->views->at[i];
        if (!other_problem(overview, view, problem)) continue;
        output_object(NULL);
        output_text("client_address", view->address);
        output_text("problem", problem);
        output_object_end();
    }
    output_array_end();
    lost_put(overview);
    (void)snprintf(cluster, sizeof(cluster), "%016" PRIx64, overview->cluster_id);
    output_text("cluster", overview->cluster_id == 0 || cli->lists_rival_clusters ? NULL : cluster);
    return output_close() ? CLI_OK : CLI_REFUSED;
}

static int overview_print(const struct overview *overview)
{
    members_print(overview->list, overview->reports);
    usage_output_text(overview->usage);
    overview_warn(overview);
    lost_print(overview);
    if (overview->level_report.text[0] != '\0') {
        (void)printf("Note: %s.\n", overview->level_report.text);
    } else if (overview->level != 0) {
        (void)printf("Feature level: %" PRIu32 ".\n", overview->level);
    }
    return CLI_OK;
}

static int status_run(struct cli *cli)
{
    struct overview overview;
    int code = cli_begin(cli) ? overview_fetch(cli, &overview) : CLI_USAGE;
    if (code != CLI_OK) return code;
    code = cli->json ? overview_put(cli, &overview) : overview_print(&overview);
    overview_release(&overview);
    return code;
}

const struct cli_command command_cluster_status = {
    "cluster status", "",
    "show the nodes, their roles and their replication lag\n"
    "The table is the leader's view unless --nodes has only one node. LAST is the number of the\n"
    "newest change in each node's log. BEHIND is the age of the oldest change that a node has not\n"
    "received yet. The leader reported that age within the last 5 seconds.\n\n"
    "A node shown as `joining` is still copying data, and then becomes a voter (a node that\n"
    "counts toward the majority). An `emptied` node has lost its data, and a `diverged` node has\n"
    "other data than the majority. For each node that is not ready, a warning gives the cause and\n"
    "the next step.\n",
    NULL, status_run};
