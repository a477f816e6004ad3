#include "client/cli/cluster/overview.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/diagnose.h"
#include "client/cli/output.h"
#include "client/lib/core/cluster_pin.h"

#define PROBE_TIMEOUT_MS  2000u /* Keeps an unresponsive node from delaying the output. */
#define CLOCK_AHEAD_S_MAX 10u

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

void member_problem(const struct overview *overview, const struct kth_member *member,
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
            "kathikon cluster remove %" PRIu64,
            name, error, member->id);
    } else if (has_leader && strcmp(member->state, "emptied") == 0) {
        (void)snprintf(problem_out, PROBLEM_SIZE,
                       "%s has lost its data: rebuild it with kathikon cluster replace %" PRIu64,
                       name, member->id);
    } else {
        (void)snprintf(problem_out, PROBLEM_SIZE, "%s did not report its health (%s)", name, error);
    }
}

bool other_problem(const struct overview *overview, const struct node_view *view,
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

bool lost_problem(const struct lost_report *lost, char problem_out[PROBLEM_SIZE])
{
    if (lost->other_cluster == 0) return false;
    (void)snprintf(
        problem_out, PROBLEM_SIZE,
        "lost node %" PRIu64 " now belongs to the unrelated cluster %016" PRIx64
        ": keep clients away from that cluster, and save its jobs with kathikon cluster dump",
        lost->id, lost->other_cluster);
    return true;
}

static void clock_warn(struct kth_client *leader, problem_fn *warn)
{
    char problem[PROBLEM_SIZE];
    uint64_t ahead_s = node_report_clock_ahead_s(leader);
    if (ahead_s <= CLOCK_AHEAD_S_MAX) return;
    (void)snprintf(problem, sizeof problem,
                   "the cluster's clock is %" PRIu64 " seconds ahead of the nodes' clocks, so "
                   "recurring and already scheduled jobs can run early. Check time "
                   "synchronization. The gap shrinks by 90 minutes per day",
                   ahead_s);
    warn(problem);
}

static void keys_warn(struct kth_client *leader, problem_fn *warn)
{
    char problem[PROBLEM_SIZE];
    uint64_t percent = node_report_keys_percent(leader);
    if (percent <= KEYS_HIGH_PERCENT) return;
    (void)snprintf(problem, sizeof problem,
                   "timed unique keys take %" PRIu64 "%% of their capacity, and new jobs with such "
                   "a key are rejected%s. Shorten the keys' periods, or raise the limit that "
                   "kathikon stats shows as most needed",
                   percent, percent > KEYS_FULL_PERCENT ? "" : " above 100%");
    warn(problem);
}

void overview_problems(const struct overview *overview, problem_fn *warn)
{
    const struct kth_member_list *list = overview->list;
    char problem[PROBLEM_SIZE];
    for (size_t i = 0; i < list->count; i++) {
        member_problem(overview, &list->members[i], problem);
        if (problem[0] != '\0') warn(problem);
    }
    for (size_t i = 0; i < overview->views->count; i++) {
        if (other_problem(overview, &overview->views->at[i], problem)) {
            warn(problem);
        }
    }
    if (member_leader(list) == NULL) return;
    const struct node_view *leader = view_of(overview, member_leader(list));
    if (leader != NULL && leader->list != NULL) {
        usage_warn_full_disk(leader->client, leader->id, warn);
        keys_warn(leader->client, warn);
        clock_warn(leader->client, warn);
    }
}

void overview_warn(const struct overview *overview)
{
    const struct kth_member_list *list = overview->list;
    overview_problems(overview, problem_warn);
    const struct node_view *best = node_views_best(overview->views, overview->cluster_id);
    if (member_leader(list) != NULL) {
        members_warn_even(list);
        members_warn_no_spare(list, best != NULL ? &best->health
                                                 : &(struct health_report){.knows_spare = false});
    } else if (best != NULL && best->list != NULL && member_leader(best->list) != NULL) {
        cli_message("the cluster has a leader: run kathikon cluster status --nodes %s",
                    best->address);
    }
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

/* Asks the node of @member when the feature level will rise. Returns false if it does not say. */
static bool level_report_fetch(const struct overview *overview, const struct kth_member *member,
                               struct level_report *report_out)
{
    const struct node_view *view = view_of(overview, member);
    return view != NULL && view->list != NULL && !is_foreign(overview, view) &&
           node_report_level(view->client, report_out);
}

/* Takes the leader's report. Without it, each other member still knows its own hold. */
static void level_report_find(struct overview *overview)
{
    struct level_report *report = &overview->level_report;
    const struct kth_member *leader = member_leader(overview->list);
    if (leader == NULL || level_report_fetch(overview, leader, report)) return;
    for (size_t i = 0; i < overview->list->count && !report->is_blocked; i++) {
        const struct kth_member *member = &overview->list->members[i];
        if (member != leader) (void)level_report_fetch(overview, member, report);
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
    level_report_find(overview);
    if (stats.level_known <= stats.level || member_leader(overview->list) == NULL) return;
    for (size_t i = 0; i < overview->list->count; i++) {
        const struct node_view *view = view_of(overview, &overview->list->members[i]);
        if (view == NULL || view->list == NULL) return; /* Do not wait for that member again. */
    }
    if (!members_levels(overview->list, overview->views->timeout_ms, &levels, why)) return;
    if (levels.common > stats.level) overview->level_possible = levels.common;
    if (levels.hold == UINT32_MAX || levels.hold <= stats.level) return;
    cli_message("warning: node %" PRIu64 " holds feature level %" PRIu32 ", which does not prevent "
                "the raise. To keep a rollback possible, hold the current level, %" PRIu32,
                levels.holder, levels.hold, stats.level);
}

/* Reports that no node has sent its member list, and why any nodes have rejected the login. */
static int report_failure(const struct cli *cli, enum kth_status status, uint32_t timeout_ms)
{
    int code = cli_failed(cli, cli->command->name, status);
    if (code != CLI_UNREACHABLE || diagnose_is_hopeless(cli)) return code;
    const struct overview overview = {.views = node_views_new(cli, 0, timeout_ms),
                                      .list = &(struct kth_member_list){.count = 0}};
    overview_warn(&overview);
    node_views_free(overview.views);
    return code;
}

int overview_fetch(const struct cli *cli, struct overview *overview_out)
{
    struct kth_member_list *first = NULL;
    /* Unlike the views, this request waits for a node to start, and diagnoses wrong settings. */
    enum kth_status status = kth_cluster(cli->client, &first);
    uint32_t timeout_ms = cli->timeout_ms < PROBE_TIMEOUT_MS ? cli->timeout_ms : PROBE_TIMEOUT_MS;
    if (status != KTH_OK) return report_failure(cli, status, timeout_ms);
    /* cli_begin() has waited for a quarter of the timeout, which may have been long enough. */
    uint32_t silent = cli->timeout_ms >= 4 * PROBE_TIMEOUT_MS ? cli->silent_nodes : 0;
    struct overview overview = {.views = node_views_new(cli, silent, timeout_ms),
                                .client = cli->client,
                                .list = first,
                                .first_list = first,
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
    if (overview.level != 0 &&
        node_report_usage(overview.client, &overview.usage_storage) == KTH_OK) {
        overview.usage = &overview_out->usage_storage;
    }
    if (overview.level != 0) {
        overview.lost_count = node_report_lost(overview.client, overview.lost);
    }
    (void)leader_check(overview.list);
    states_merge(&overview);
    *overview_out = overview;
    return CLI_OK;
}

void overview_release(struct overview *overview)
{
    free(overview->reports);
    node_views_free(overview->views);
    kth_member_list_free(overview->first_list);
}
