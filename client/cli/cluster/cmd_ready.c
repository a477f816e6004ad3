/* cmd_ready.c - `kathikon cluster wait`: waits until nodes are ready. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/cluster/node_views.h"
#include "client/cli/cluster/ready.h"
#include "client/cli/commands.h"
#include "client/cli/diagnose.h"
#include "client/cli/output.h"
#include "client/lib/core/cluster_pin.h"
#include "rpc/client/os.h"

#define WAIT_MS        600000u
#define WAIT_MS_MAX    (24u * 3600 * 1000)
#define POLL_MS        200u  /* Poll interval. */
#define REQUEST_MS_MAX 2000u /* Request timeout. A hung node must not use up the whole wait. */
/* Minimum request timeout, so that the last poll has time to find out why a node is not ready. */
#define REQUEST_MS_MIN 500u
#define MESSAGE_MS     3000u /* Shortest delay before each progress message. */
/* How long a node may be missing from the member list. The list comes from the connected node,
 * which may not have received the latest change yet. */
#define GONE_MS 10000u
/* A node that needs this long to reach a log index has not caught up, because the log has grown in
 * the meantime. */
#define LAG_MS 3000u

static uint64_t wait_ms = WAIT_MS;

static const struct cli_flag ready_flags[] = {{"for", "DURATION",
                                               "timeout for the wait (default: 10m)",
                                               .ms = {INTO(wait_ms), 0, WAIT_MS_MAX}},
                                              CLI_FLAGS_END};

/* The progress of `kathikon cluster wait`. Either @id or @address selects the node to wait for. If
 * neither is set, the command waits for all members. */
struct wait {
    struct kth_client *client;
    uint64_t id;
    const char *address;
    uint64_t until_ms;
    /* Log index that a node must have applied to be ready. If 0, the next poll fetches a new
     * index. */
    uint64_t entry;
    uint64_t entry_ms;      /* When @entry was fetched. */
    bool entry_is_old;      /* A node still lacked @entry after LAG_MS. */
    uint64_t missing_ms;    /* When node @id first went missing from the member list, or 0. */
    size_t count;           /* Number of ready nodes. */
    enum kth_status status; /* Status of the last request to the cluster. */
    char why[WHY_SIZE + 320];
};

/* Returns the shortest request timeout. A node that lacks the users takes 500 ms to reject a login and
 * give its reason, so the timeout is longer than that unless the whole wait is too short. */
static uint32_t shortest_timeout_ms(void)
{
    return wait_ms >= 2 * REQUEST_MS_MIN ? 2 * REQUEST_MS_MIN : REQUEST_MS_MIN;
}

static uint32_t request_timeout_ms(const struct wait *wait)
{
    uint64_t now_ms = os_now_ms();
    if (now_ms + shortest_timeout_ms() >= wait->until_ms) return shortest_timeout_ms();
    return now_ms + REQUEST_MS_MAX < wait->until_ms ? REQUEST_MS_MAX
                                                    : (uint32_t)(wait->until_ms - now_ms);
}

static bool is_for_one_node(const struct wait *wait)
{
    return wait->id != 0 || wait->address != NULL;
}

/* Polls one node, and returns the worse of its readiness and @worst, the result of the nodes before
 * it. Keeps the reason for that result, so that a node that is down is reported instead of the
 * links to it. */
static enum ready poll_node(struct wait *wait, uint64_t id, const char *address, enum ready worst)
{
    char why[WHY_SIZE] = "the other nodes do not know its client address yet";
    char name[32] = "the node";
    enum ready ready = READY_NO;
    if (address[0] != '\0') {
        const struct node_probe probe = {address, pin_get(wait->client), request_timeout_ms(wait),
                                         "kathikon wait"};
        ready = ready_probe(&probe, id, wait->entry, why);
    }
    /* A wait for one node must succeed while another node is down or holds other data. */
    if (ready == READY_DEGRADED && is_for_one_node(wait)) ready = READY_YES;
    if (ready == READY_YES) wait->count++;
    if (ready <= worst) return worst;
    if (id != 0) (void)snprintf(name, sizeof(name), "node %" PRIu64, id);
    (void)snprintf(wait->why, sizeof(wait->why), "%s is not ready: %s", name, why);
    return ready;
}

static enum ready poll_members(struct wait *wait, const struct kth_member_list *list)
{
    enum ready all = READY_YES;
    bool found = false;
    for (size_t i = 0; i < list->count && all != READY_NO; i++) {
        const struct kth_member *member = &list->members[i];
        if (wait->id != 0 && member->id != wait->id) continue;
        all = poll_node(wait, member->id, member->client_address, all);
        found = true;
    }
    if (found) {
        wait->missing_ms = 0;
        return all;
    }
    if (wait->missing_ms == 0) wait->missing_ms = os_now_ms();
    (void)snprintf(wait->why, sizeof(wait->why),
                   "node %" PRIu64
                   " is not a member of the cluster; kathikon cluster status lists the node ids",
                   wait->id);
    return READY_NO;
}

/* Updates the target log index after a poll that began at @poll_ms and found @ready. Returns the
 * final result of that poll. The target stays while nodes are only lagging, because they might never
 * reach a target that keeps advancing. If they reach it late, they must reach a new target too. */
static enum ready update_target(struct wait *wait, enum ready ready, uint64_t poll_ms)
{
    if (ready == READY_BEHIND || ready == READY_DEGRADED) {
        wait->entry_is_old = poll_ms - wait->entry_ms >= LAG_MS;
        return ready;
    }
    bool was_late = wait->entry_is_old;
    wait->entry = 0;
    wait->entry_is_old = false;
    return ready == READY_YES && was_late ? READY_BEHIND : ready;
}

static void warn_no_spare(const struct wait *wait, const struct kth_member_list *list)
{
    const struct kth_member *leader = member_leader(list);
    struct health_report health = {.knows_spare = false};
    if (leader != NULL && leader->client_address[0] != '\0') {
        struct kth_member_list *own_list = NULL;
        char why[WHY_SIZE];
        const struct node_probe probe = {leader->client_address, pin_get(wait->client),
                                         REQUEST_MS_MIN, "kathikon wait"};
        if (members_fetch(&probe, &own_list, &health, why) == KTH_OK) {
            kth_member_list_free(own_list);
        }
    }
    members_warn_no_spare(list, &health);
}

static enum ready poll_cluster(struct wait *wait)
{
    struct kth_member_list *list = NULL;
    struct kth_stats stats;
    wait->count = 0;
    kth_client_set_timeout(wait->client, request_timeout_ms(wait));
    wait->status = kth_stats(wait->client, &stats); /* Succeeds only if there is a leader. */
    if (wait->status == KTH_OK) wait->status = kth_cluster(wait->client, &list);
    if (wait->status != KTH_OK) {
        wait->missing_ms = 0; /* Without a member list, the node does not count as missing. */
        wait->entry = 0;
        (void)snprintf(wait->why, sizeof(wait->why), "the cluster is not responding: %s",
                       kth_client_error(wait->client));
        return READY_NO;
    }
    uint64_t poll_ms = os_now_ms();
    if (wait->entry == 0) {
        wait->entry = stats.applied_index;
        wait->entry_ms = poll_ms;
    }
    enum ready ready = wait->address != NULL ? poll_node(wait, 0, wait->address, READY_YES)
                                             : poll_members(wait, list);
    ready = update_target(wait, ready, poll_ms);
    if (ready == READY_YES && is_for_one_node(wait)) warn_no_spare(wait, list);
    kth_member_list_free(list);
    return ready;
}

/* Parses the NODE argument as a node id or an address. Returns false after a usage error. */
static bool node_read(const struct cli *cli, struct wait *wait)
{
    if (cli->argc == 0) return true;
    wait->address = cli->argv[0];
    if (wait->address[strspn(wait->address, "0123456789")] != '\0') return true;
    wait->address = NULL;
    return value_number("NODE", cli->argv[0], 1, INT64_MAX, &wait->id);
}

/* Decides whether to stop polling. If so, prints the error, sets *@code_out and returns true. */
static bool is_hopeless(const struct cli *cli, const struct wait *wait, int *code_out)
{
    if (wait->missing_ms != 0 && os_now_ms() - wait->missing_ms >= GONE_MS) {
        cli_message("cluster wait: %s", wait->why);
        *code_out = CLI_NOT_FOUND;
        return true;
    }
    /* Only these two errors are permanent. Other errors can occur while a node starts or stops. */
    bool refused = wait->status == KTH_ERR_REFUSED || wait->status == KTH_ERR_VERSION;
    if (!refused && (wait->status == KTH_OK || !diagnose_is_hopeless(cli))) return false;
    *code_out = cli_failed(cli, "cluster wait", wait->status);
    return true;
}

/* Replaces the error of a failed request with the cause that a listed node reports, if any. */
static void find_cause(const struct cli *cli, struct wait *wait)
{
    struct node_views *views = node_views_new(cli, 0, shortest_timeout_ms());
    const struct node_view *best = node_views_best(views, pin_get(wait->client));
    if (best != NULL && best->health.is_unready) {
        (void)snprintf(wait->why, sizeof(wait->why),
                       "the cluster is not responding, and %s reports: %s", best->address,
                       best->health.problem);
    }
    node_views_free(views);
}

static int wait_for(const struct cli *cli, struct wait *wait)
{
    char printed[sizeof(wait->why)] = "";
    uint64_t message_ms = os_now_ms() + MESSAGE_MS;
    int code = CLI_OK;
    while (poll_cluster(wait) != READY_YES) {
        uint64_t now_ms = os_now_ms();
        if (is_hopeless(cli, wait, &code)) return code;
        if (wait->status != KTH_OK && (now_ms >= message_ms || now_ms >= wait->until_ms)) {
            find_cause(cli, wait);
        }
        if (now_ms >= wait->until_ms) {
            cli_message("cluster wait: timed out: %s", wait->why);
            return CLI_UNREACHABLE;
        }
        if (now_ms >= message_ms && strcmp(printed, wait->why) != 0) {
            cli_message("waiting: %s", wait->why);
            (void)snprintf(printed, sizeof(printed), "%s", wait->why);
            message_ms = now_ms + MESSAGE_MS;
        }
        (void)usleep(POLL_MS * 1000);
    }
    return CLI_OK;
}

static int report(const struct cli *cli, const struct wait *wait)
{
    if (cli->json) {
        output_open();
        output_number("ready", wait->count);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    if (is_for_one_node(wait)) {
        (void)printf("node %s is ready\n", cli->argv[0]);
    } else {
        (void)printf(wait->count == 1 ? "the only node is ready\n" : "all %zu nodes are ready\n",
                     wait->count);
    }
    return CLI_OK;
}

static int ready_run(struct cli *cli)
{
    struct wait wait = {.id = 0};
    if (!cli_read(cli) || !node_read(cli, &wait)) return CLI_USAGE;
    wait.until_ms = os_now_ms() + wait_ms;
    /* cli_connect() asks the listed nodes for their cluster id, and waits for a fraction of the
     * request timeout. That wait must also end within --for. */
    uint64_t limit_ms = wait_ms > REQUEST_MS_MIN ? wait_ms : REQUEST_MS_MIN;
    if (cli->timeout_ms > limit_ms) cli->timeout_ms = (uint32_t)limit_ms;
    if (!cli_connect(cli)) return CLI_USAGE;
    wait.client = cli->client;
    int code = wait_for(cli, &wait);
    return code == CLI_OK ? report(cli, &wait) : code;
}

const struct cli_command command_cluster_wait = {
    "cluster wait", "[NODE]",
    "wait until one node or all nodes are ready\n"
    "NODE is a node id or a client address (HOST:PORT). A node is ready when it serves clients,\n"
    "is a voter or standby, and has caught up with the leader. Without NODE, every voter must\n"
    "also be connected to every other voter, no node may report that its data differs, and the\n"
    "leader of three or more voters must confirm that one of them may stop.\n"
    "In a rolling restart, wait for all nodes before you restart the next node.\n",
    ready_flags, ready_run};
