/* cmd_status.c - `kathikon cluster status`: the members as the leader sees them, and each node's own
 * account of its problem. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/cluster/node_views.h"
#include "client/cli/cluster/usage_output.h"
#include "client/cli/commands.h"
#include "client/cli/diagnose.h"
#include "client/cli/output.h"
#include "client/lib/core/cluster_pin.h"

#define PROBE_TIMEOUT_MS 2000u /* Keeps an unresponsive node from delaying the output. */
#define PROBLEM_SIZE     (WHY_SIZE + 256u)

struct overview {
    struct node_views *views;
    struct kth_client *client; /* Connected to the node that sent `list`. */
    struct kth_member_list *list;
    uint64_t cluster_id;
    struct member_report *reports;
    /* The cluster's feature level, and the highest level that all nodes support. Both are 0 if the
     * responding node does not report a feature level. */
    uint32_t level;
    uint32_t level_possible;
    const struct usage_result *usage; /* NULL if the responding node does not report it. */
    struct lost_report lost[LOST_REPORTS_MAX];
    size_t lost_count;
};

/* ---- Problems ---- */

static const struct node_view *view_of(const struct overview *overview,
                                       const struct kth_member *member)
{
    return node_views_find(overview->views, member, overview->cluster_id);
}

static bool is_foreign(const struct overview *overview, const struct node_view *view)
{
    return overview->cluster_id != 0 && view->cluster_id != 0 &&
           view->cluster_id != overview->cluster_id;
}

/* Describes the problem that the node of @view reports, under @name. Writes "" if there is none. */
static void view_problem(const struct overview *overview, const struct node_view *view,
                         const char *name, char problem_out[PROBLEM_SIZE])
{
    const char *own = view->health.problem;
    problem_out[0] = '\0';
    if (is_foreign(overview, view)) {
        (void)snprintf(problem_out, PROBLEM_SIZE,
                       "%s belongs to cluster %016" PRIx64 ", not to cluster %016" PRIx64 ": %s",
                       name, view->cluster_id, overview->cluster_id,
                       own[0] != '\0' ? own
                                      : "keep clients away from one of the two, and save its jobs "
                                        "with kathikon cluster dump");
    } else if (own[0] != '\0') {
        (void)snprintf(problem_out, PROBLEM_SIZE, "%s %s: %s", name,
                       view->health.is_unready ? "is not ready" : "has a problem", own);
    }
}

/* Describes what is wrong with @member, and the next step. Writes "" if nothing is wrong. */
static void member_problem(const struct overview *overview, const struct kth_member *member,
                           char problem_out[PROBLEM_SIZE])
{
    const struct node_view *view = view_of(overview, member);
    const char *error = view != NULL ? view->error : "its client address is unknown";
    bool has_leader = member_leader(overview->list) != NULL;
    char name[32];
    (void)snprintf(name, sizeof(name), "node %" PRIu64, member->id);
    if (view != NULL && view->id != 0 && view->id != member->id) {
        (void)snprintf(problem_out, PROBLEM_SIZE,
                       "%s cannot be checked, because node %" PRIu64
                       " responds at %s: check the advertise_client settings",
                       name, view->id, view->address);
    } else if (view != NULL && (view->list != NULL || view->health.is_known)) {
        view_problem(overview, view, name, problem_out);
    } else if (!member->connected && !has_leader) {
        (void)snprintf(problem_out, PROBLEM_SIZE,
                       "%s is not connected to the responding node (%s). Check that it is running",
                       name, error);
    } else if (!member->connected) {
        (void)snprintf(
            problem_out, PROBLEM_SIZE,
            "%s is down or unreachable (%s). Read its log and start it, or remove it with "
            "kathikon cluster remove",
            name, error);
    } else if (has_leader && strcmp(member->state, "emptied") == 0) {
        (void)snprintf(problem_out, PROBLEM_SIZE,
                       "%s has lost its data: rebuild it with kathikon cluster replace %" PRIu64,
                       name, member->id);
    } else {
        (void)snprintf(problem_out, PROBLEM_SIZE, "%s did not report its health (%s)", name, error);
    }
}

/* Describes the problem of a listed node that is not in the table. Returns false if there is none. */
static bool other_problem(const struct overview *overview, const struct node_view *view,
                          char problem_out[PROBLEM_SIZE])
{
    char name[ENDPOINT_TEXT_SIZE + 16];
    for (size_t i = 0; i < overview->list->count; i++) {
        if (view_of(overview, &overview->list->members[i]) == view) return false;
    }
    (void)snprintf(name, sizeof(name), "the node at %s", view->address);
    view_problem(overview, view, name, problem_out);
    return problem_out[0] != '\0';
}

static void problems_print(const struct overview *overview)
{
    const struct kth_member_list *list = overview->list;
    char problem[PROBLEM_SIZE];
    for (size_t i = 0; i < list->count; i++) {
        member_problem(overview, &list->members[i], problem);
        if (problem[0] != '\0') cli_message("warning: %s", problem);
    }
    for (size_t i = 0; i < overview->views->count; i++) {
        if (other_problem(overview, &overview->views->at[i], problem)) {
            cli_message("warning: %s", problem);
        }
    }
    const struct node_view *best = node_views_best(overview->views, overview->cluster_id);
    if (member_leader(list) != NULL) {
        const struct node_view *leader = view_of(overview, member_leader(list));
        if (leader != NULL && leader->list != NULL) {
            usage_warn_full_disk(leader->client, leader->id);
        }
        members_warn_even(list);
        members_warn_no_spare(list, best != NULL ? &best->health
                                                 : &(struct health_report){.knows_spare = false});
    } else if (best != NULL && best->list != NULL && member_leader(best->list) != NULL) {
        cli_message("the cluster has a leader: run kathikon cluster status --nodes %s",
                    best->address);
    }
}

/* ---- Lost members ---- */

/* Describes the second cluster at the address of @lost. Returns false if there is none. */
static bool lost_problem(const struct lost_report *lost, char problem_out[PROBLEM_SIZE])
{
    if (lost->other_cluster == 0) return false;
    (void)snprintf(
        problem_out, PROBLEM_SIZE,
        "lost node %" PRIu64 " now belongs to the unrelated cluster %016" PRIx64
        ": keep clients away from that cluster, and save its jobs with kathikon cluster dump",
        lost->id, lost->other_cluster);
    return true;
}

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

static int overview_put(const struct overview *overview)
{
    char problem[PROBLEM_SIZE];
    output_open();
    output_array("members");
    for (size_t i = 0; i < overview->list->count; i++) {
        member_put(overview, &overview->list->members[i], &overview->reports[i]);
    }
    output_array_end();
    output_number("level", overview->level);
    output_number("level_possible", overview->level_possible);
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
    return output_close() ? CLI_OK : CLI_REFUSED;
}

static int overview_print(const struct overview *overview)
{
    members_print(overview->list, overview->reports);
    usage_output_text(overview->usage);
    problems_print(overview);
    lost_print(overview);
    if (overview->level_possible > overview->level) {
        (void)printf("All nodes support feature level %" PRIu32
                     ", but the cluster is at level %" PRIu32
                     ". Run kathikon cluster upgrade to enable the new features.\n",
                     overview->level_possible, overview->level);
    }
    return CLI_OK;
}

/* ---- Collecting ---- */

/* Copies the states that only the members themselves know, such as "diverged", into the list. */
static void states_merge(struct overview *overview)
{
    for (size_t i = 0; i < overview->list->count; i++) {
        struct kth_member *member = &overview->list->members[i];
        const struct node_view *view = view_of(overview, member);
        if (view == NULL || view->list == NULL || view->id != member->id) continue;
        const struct kth_member *self = member_self(view->list);
        if (self != NULL && member_is_out_of_service(self)) member->state = self->state;
    }
}

static void levels_find(struct overview *overview)
{
    char why[WHY_SIZE];
    struct kth_stats stats;
    struct member_levels levels;
    kth_client_set_stale(overview->client, true); /* The command must work without a leader. */
    if (kth_stats(overview->client, &stats) != KTH_OK) return;
    overview->level = overview->level_possible = stats.level;
    /* Do not suggest an upgrade while there is no leader. In a new cluster, the first leader raises
     * the feature level automatically. */
    if (stats.level_known <= stats.level || member_leader(overview->list) == NULL) return;
    for (size_t i = 0; i < overview->list->count; i++) {
        const struct node_view *view = view_of(overview, &overview->list->members[i]);
        if (view == NULL || view->list == NULL) return; /* Do not wait for that member again. */
    }
    if (members_levels(overview->list, overview->views->timeout_ms, &levels, why) &&
        levels.common > stats.level) {
        overview->level_possible = levels.common;
    }
}

/* Reports that no node has sent its member list, and why any nodes have rejected the login. */
static int report_failure(const struct cli *cli, enum kth_status status, uint32_t timeout_ms)
{
    int code = cli_failed(cli, "cluster status", status);
    if (code != CLI_UNREACHABLE || diagnose_is_hopeless(cli)) return code;
    const struct overview overview = {.views = node_views_new(cli, 0, timeout_ms),
                                      .list = &(struct kth_member_list){.count = 0}};
    problems_print(&overview);
    node_views_free(overview.views);
    return code;
}

static int status_run(struct cli *cli)
{
    struct kth_member_list *first = NULL;
    if (!cli_begin(cli)) return CLI_USAGE;
    /* Unlike the views, this request waits for a node to start, and diagnoses wrong settings. */
    enum kth_status status = kth_cluster(cli->client, &first);
    uint32_t timeout_ms = cli->timeout_ms < PROBE_TIMEOUT_MS ? cli->timeout_ms : PROBE_TIMEOUT_MS;
    if (status != KTH_OK) return report_failure(cli, status, timeout_ms);
    /* cli_begin() has waited for a quarter of the timeout, which may have been long enough. */
    uint32_t silent = cli->timeout_ms >= 4 * PROBE_TIMEOUT_MS ? cli->silent_nodes : 0;
    struct overview overview = {.views = node_views_new(cli, silent, timeout_ms),
                                .client = cli->client,
                                .list = first,
                                .cluster_id = pin_get(cli->client)};
    /* Select before asking the other members, so that a user can ask for one node's view. */
    const struct node_view *best = node_views_best(overview.views, overview.cluster_id);
    if (best != NULL && best->list != NULL) {
        overview.client = best->client;
        overview.list = best->list;
        overview.cluster_id = best->cluster_id;
    }
    overview.reports =
        output_check_alloc(calloc(overview.list->count + 1, sizeof(*overview.reports)));
    member_reports_fetch(overview.client, overview.list, overview.reports);
    node_views_add_members(overview.views, overview.list, overview.cluster_id);
    levels_find(&overview);
    struct usage_result usage;
    if (overview.level != 0 && node_report_usage(overview.client, &usage) == KTH_OK) {
        overview.usage = &usage;
    }
    if (feature_at(overview.level, FEATURE_LOST_MEMBERS)) {
        overview.lost_count = node_report_lost(overview.client, overview.lost);
    }
    (void)leader_check(overview.list);
    states_merge(&overview);
    int code = cli->json ? overview_put(&overview) : overview_print(&overview);
    free(overview.reports);
    node_views_free(overview.views);
    kth_member_list_free(first);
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
