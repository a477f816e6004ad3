/* cmd_can_stop.c - `kathikon cluster can-stop`: checks that a majority remains without one node. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/cluster/node_views.h"
#include "client/cli/cluster/ready.h"
#include "client/cli/commands.h"
#include "client/cli/output.h"
#include "client/lib/core/cluster_pin.h"
#include "rpc/client/os.h"

#define WAIT_MS    5000u /* Long enough for an election, or for a started node to connect. */
#define POLL_MS    200u
#define REQUEST_MS 2000u

/* The state of the cluster without the node that is about to stop. */
struct remainder {
    uint64_t id; /* The node that is about to stop. */
    uint64_t cluster_id;
    size_t needed;           /* The size of a majority. */
    size_t count;            /* The most ready voters that one of them reaches, including itself. */
    char why[WHY_SIZE + 64]; /* Why another voter does not count. */
    char veto[WHY_SIZE];     /* Why the leader cannot spare the node. Otherwise empty. */
};

/* Returns the view of @member if it is a ready voter that remains. Otherwise returns NULL. */
static const struct node_view *find_ready(const struct node_views *views,
                                          const struct kth_member *member, struct remainder *rest)
{
    char why[WHY_SIZE] = "its client address is unknown";
    if (!member->voter || member->id == rest->id) return NULL;
    const struct node_view *view = node_views_find(views, member, rest->cluster_id);
    if (view != NULL && view->list == NULL) {
        (void)snprintf(why, sizeof(why), "%s", view->error);
    } else if (view != NULL && view->cluster_id != rest->cluster_id) {
        (void)snprintf(why, sizeof(why), "it is empty or belongs to another cluster");
    } else if (view != NULL &&
               ready_evaluate(view->list, member->id, 0, &view->health, why) != READY_NO) {
        return view;
    }
    (void)snprintf(rest->why, sizeof(rest->why), "node %" PRIu64 " is not ready: %s", member->id,
                   why);
    return NULL;
}

/* Counts the voters of @list that could elect a leader without the node. */
static void count_voters(const struct node_views *views, const struct kth_member_list *list,
                         struct remainder *rest)
{
    size_t voters = 0;
    rest->count = 0;
    rest->why[0] = '\0';
    for (size_t i = 0; i < list->count; i++) {
        const struct node_view *candidate = find_ready(views, &list->members[i], rest);
        size_t votes = 0;
        voters += list->members[i].voter;
        for (size_t k = 0; candidate != NULL && k < list->count; k++) {
            const struct kth_member *seen = member_find(candidate->list, list->members[k].id);
            votes += seen != NULL && (seen->self || seen->connected) &&
                     find_ready(views, &list->members[k], rest) != NULL;
        }
        if (votes > rest->count) rest->count = votes;
    }
    rest->needed = voters / 2 + 1;
}

/* Returns true if the leader of @view can spare no voter, and relies on @member. A voter with a full
 * or slow disk still reports that it is ready, and only the leader's text names such a voter. See
 * readiness_has_spare(). */
static bool leader_needs(const struct node_view *view, const struct kth_member *member)
{
    char failed[48];
    (void)snprintf(failed, sizeof(failed), "node %" PRIu64 ", which", member->id);
    bool is_available = member->connected && strcmp(member->state, "emptied") != 0 &&
                        strstr(view->health.no_spare, failed) == NULL;
    return view->health.no_spare[0] != '\0' && member->voter && is_available;
}

/* Asks all nodes once, and returns the exit code. Prints nothing. */
static int poll_nodes(const struct cli *cli, struct remainder *rest)
{
    struct node_views *views = node_views_new(cli, 0, REQUEST_MS);
    const struct node_view *best = node_views_best(views, rest->cluster_id);
    int code = CLI_UNREACHABLE;
    if (best != NULL && best->list != NULL) {
        node_views_add_members(views, best->list, rest->cluster_id);
        best = node_views_best(views, rest->cluster_id); /* The leader has the newest list. */
        count_voters(views, best->list, rest);
        const struct kth_member *member = member_find(best->list, rest->id);
        bool is_needed = member != NULL && leader_needs(best, member);
        (void)snprintf(rest->veto, sizeof(rest->veto), "%s",
                       is_needed ? best->health.no_spare : "");
        code = rest->count >= rest->needed && !is_needed ? CLI_OK : CLI_REFUSED;
        if (member == NULL) code = CLI_NOT_FOUND;
    }
    node_views_free(views);
    return code;
}

static int report(const struct cli *cli, const struct remainder *rest, int code)
{
    if (code == CLI_UNREACHABLE) {
        cli_message("cluster can-stop: no node responds; see kathikon cluster status");
    } else if (code == CLI_NOT_FOUND) {
        cli_message("cluster can-stop: node %" PRIu64 " is not a member of the cluster; kathikon "
                    "cluster status lists the node ids",
                    rest->id);
    } else if (code == CLI_REFUSED && rest->count >= rest->needed) {
        cli_message("cluster can-stop: do not stop node %" PRIu64 ": %s", rest->id, rest->veto);
    } else if (code == CLI_REFUSED) {
        cli_message("cluster can-stop: do not stop node %" PRIu64 ", because a majority needs %zu "
                    "ready and connected voters, but only %zu would remain%s%s",
                    rest->id, rest->needed, rest->count, rest->why[0] != '\0' ? "; " : "",
                    rest->why);
    } else if (cli->json) {
        output_open();
        output_number("can_stop", rest->id);
        return output_close() ? CLI_OK : CLI_REFUSED;
    } else {
        (void)printf("node %" PRIu64 " can stop\n", rest->id);
    }
    return code;
}

static int can_stop_run(struct cli *cli)
{
    struct remainder rest = {.id = 0};
    struct kth_member_list *list = NULL;
    if (!cli_read(cli) || !value_number("ID", cli->argv[0], 1, INT64_MAX, &rest.id) ||
        !cli_connect(cli)) {
        return CLI_USAGE;
    }
    enum kth_status status = kth_cluster(cli->client, &list); /* Also pins the cluster. */
    if (status != KTH_OK) return cli_failed(cli, "cluster can-stop", status);
    kth_member_list_free(list);
    rest.cluster_id = pin_get(cli->client);
    uint64_t until_ms = os_now_ms() + (cli->timeout_ms < WAIT_MS ? cli->timeout_ms : WAIT_MS);
    int code = poll_nodes(cli, &rest);
    while (code == CLI_REFUSED && os_now_ms() < until_ms) {
        (void)usleep(POLL_MS * 1000);
        code = poll_nodes(cli, &rest);
    }
    return report(cli, &rest, code);
}

const struct cli_command command_cluster_can_stop = {
    "cluster can-stop", "ID",
    "check that the cluster keeps its majority without a node\n"
    "The exit code is 0 if the other voters that are ready and connected form a majority, and 1\n"
    "if they do not, or if the leader cannot spare the node. The node itself may already be down.\n"
    "The command changes nothing.\n",
    NULL, can_stop_run};
