#include "client/cli/diagnose.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/commands.h"
#include "client/cli/port_probe.h"
#include "client/lib/core/client.h"
#include "rpc/client/os.h"

/* How long to wait for a node before probing the ports and, if stderr is a terminal, printing a
 * message. */
#define PROBE_DELAY_MS 1000u
/* How long to wait before printing a message if stderr is not a terminal. The longer delay keeps
 * ordinary failovers out of log files. */
#define MESSAGE_DELAY_MS 5000u
#define PORT_MS          300u  /* Probe timeout for one node. */
#define PORTS_MS_MAX     1000u /* Probe timeout for all nodes together. */
#define PROBES_MAX       10u   /* The last probe runs after about 15 minutes. */

static struct {
    struct kth_client *client;
    uint64_t call;     /* Number of the most recently submitted call. */
    uint64_t since_ms; /* When the CLI started waiting for a node to accept the latest call. */
    uint64_t probe_ms; /* When to probe the ports next. */
    uint32_t probes;   /* Number of probes so far. The delay between probes doubles each time. */
    bool hopeless;     /* None of the listed ports can ever serve this client. */
    bool printed;
    char found[ENDPOINT_TEXT_SIZE + 128];
} diagnosis; /* The CLI is single-threaded and waits for one call at a time. */

/* Returns why a port with this protocol can never serve this client, or NULL if it might. */
static const char *protocol_mismatch(enum port_protocol protocol)
{
    bool tls = diagnosis.client->tls != NULL;
    if (protocol == PORT_HTTP) {
        return "is an HTTP port; use the node's client port (7600 by default)";
    }
    if (protocol == PORT_TLS && !tls) {
        return "requires TLS; set KATHIKON_TLS_CA to the cluster's CA certificate";
    }
    if (protocol == PORT_CLIENTS && tls) return "does not use TLS, but KATHIKON_TLS_CA is set";
    return NULL;
}

static bool any_node_welcomed(const struct endpoints *endpoints)
{
    for (uint32_t i = 0; i < endpoints->count; i++) {
        if (endpoints->nodes[i].cluster_id != 0) return true;
    }
    return false;
}

/* Probes the listed ports and records the first problem found. Returns true if none of the ports
 * can ever serve this client. A probe blocks and would delay a failover, so there is none if a node
 * has already accepted the client's settings. */
static bool probe_ports(const struct endpoints *endpoints)
{
    if (any_node_welcomed(endpoints)) return false;
    uint32_t mismatches = 0;
    uint64_t until_ms = os_now_ms() + PORTS_MS_MAX;
    for (uint32_t i = 0; i < endpoints->count && os_now_ms() < until_ms; i++) {
        const struct endpoint *node = &endpoints->nodes[i];
        char address[ENDPOINT_TEXT_SIZE];
        enum port_protocol protocol = port_probe(node->host, node->port, PORT_MS);
        const char *why = protocol_mismatch(protocol);
        if (why != NULL) mismatches++;
        /* A rejected certificate explains more than the probe can. */
        if (protocol == PORT_CLOSES &&
            strstr(diagnosis.client->engine.calls.node_error, "certificate") == NULL) {
            why = "closes connections without responding; is it the client port (7600 by default)?";
        }
        if (why == NULL || diagnosis.found[0] != '\0') continue;
        endpoint_show(node, address);
        (void)snprintf(diagnosis.found, sizeof(diagnosis.found), "%s %s", address, why);
    }
    return mismatches == endpoints->count;
}

static void print_waiting(const struct call_engine *calls)
{
    char address[ENDPOINT_TEXT_SIZE];
    endpoint_show(&calls->endpoints.nodes[calls->node], address);
    diagnosis.printed = true;
    if (diagnosis.found[0] != '\0') {
        cli_message("waiting for a node: %s", diagnosis.found);
    } else if (calls->node_error[0] != '\0') {
        cli_message("waiting for a node: %s", calls->node_error);
    } else {
        cli_message("waiting for a node: %s has not responded yet", address);
    }
}

/* Reports that a node has received the request but has not responded. The node may be busy, or it
 * may have no leader. */
static void print_slow_response(const struct call_engine *calls)
{
    char address[ENDPOINT_TEXT_SIZE];
    endpoint_show(&calls->endpoints.nodes[calls->node], address);
    diagnosis.printed = true;
    cli_message("waiting for a response from %s; run kathikon cluster status to check for a leader",
                address);
}

/* Probes the ports if a probe is due, and prints the waiting message if the message is due. Called
 * while no node has accepted the request. Returns the time at which to call again. */
static uint64_t probe_and_report(struct call_engine *calls, uint64_t now_ms, bool on_terminal)
{
    if (now_ms >= diagnosis.probe_ms) {
        diagnosis.hopeless = probe_ports(&calls->endpoints);
        /* If the probe found no problem, repeat it later, because a port may have been too slow to
         * respond. */
        bool again = diagnosis.found[0] == '\0' && ++diagnosis.probes < PROBES_MAX;
        diagnosis.probe_ms =
            again ? os_now_ms() + (PROBE_DELAY_MS << diagnosis.probes) : UINT64_MAX;
        if (diagnosis.hopeless) {
            call_engine_give_up(calls);
            return now_ms;
        }
    }
    uint64_t message_ms = diagnosis.since_ms + (on_terminal ? PROBE_DELAY_MS : MESSAGE_DELAY_MS);
    if (!diagnosis.printed && now_ms >= message_ms) print_waiting(calls);
    return diagnosis.printed || diagnosis.probe_ms < message_ms ? diagnosis.probe_ms : message_ms;
}

static uint64_t watch(void *context, uint64_t now_ms, uint64_t due_ms)
{
    struct call_engine *calls = context;
    const struct open_calls *open = &calls->open;
    bool on_terminal = isatty(STDERR_FILENO) == 1;
    bool taken = calls->dial.state == DIAL_OPEN && open->sent.count > 0;
    /* True if every open request is expected to block, like a long poll. */
    bool long_call = taken && open->sent.count == open->sent_slow_count;
    if (taken && calls->node_error[0] == '\0') diagnosis.found[0] = '\0';
    if (long_call || diagnosis.call != open->number) {
        diagnosis.call = open->number;
        diagnosis.since_ms = now_ms;
    }
    if (long_call || (taken && (diagnosis.printed || !on_terminal))) return due_ms;
    uint64_t next_ms = diagnosis.since_ms + PROBE_DELAY_MS;
    if (now_ms >= next_ms && taken) {
        print_slow_response(calls);
        return due_ms;
    }
    if (now_ms >= next_ms) next_ms = probe_and_report(calls, now_ms, on_terminal);
    return next_ms < due_ms ? next_ms : due_ms;
}

void diagnose_begin(const struct cli *cli)
{
    /* These commands retry indefinitely and report connection errors themselves. */
    if (cli->command == &command_work || cli->command == &command_relay ||
        cli->command == &command_top) {
        return;
    }
    diagnosis.client = cli->client;
    cli->client->engine.watch_context = &cli->client->engine.calls;
    cli->client->engine.watch = watch;
}

const char *diagnose_reason(void)
{
    return diagnosis.found;
}

bool diagnose_is_hopeless(const struct cli *cli)
{
    return diagnosis.hopeless || endpoints_are_http(&cli->client->engine.calls.endpoints);
}

bool diagnose_no_local_node(const struct cli *cli)
{
    const struct call_engine *calls = &cli->client->engine.calls;
    return cli->nodes == NULL && calls->node_error[0] != '\0' &&
           calls->node_error_rank == NODE_ERROR_UNREACHABLE && calls->dial.state != DIAL_OPEN;
}

/* Returns true, and prints the reason, if @member is fenced off or was removed. */
static bool report_exclusion(const struct kth_member *member)
{
    if (strcmp(member->state, "left behind") == 0) {
        cli_message("node %" PRIu64
                    " is fenced off: a forced recovery (--force-new-cluster) created a new "
                    "cluster without this node; set --nodes to the nodes of the new cluster",
                    member->id);
        return true;
    }
    if (strcmp(member->state, "diverged") == 0) {
        cli_message("node %" PRIu64
                    " is fenced off: its data differs from the majority's; set --nodes to the "
                    "other nodes, and follow the runbook for a diverged node",
                    member->id);
        return true;
    }
    if (strcmp(member->state, "removed") == 0) {
        cli_message("node %" PRIu64 " was removed from the cluster, so its view is outdated; "
                    "set --nodes to the other nodes",
                    member->id);
        return true;
    }
    return false;
}

bool leader_check(const struct kth_member_list *list)
{
    size_t voters = 0;
    size_t reachable = 0;
    size_t emptied = 0;
    bool is_new = false;
    uint64_t self = 0;
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_member *member = &list->members[i];
        if (member->leader) return false;
        if (report_exclusion(member)) return true;
        is_new |= strcmp(member->state, "new") == 0;
        if (member->self) self = member->id;
        if (!member->voter) continue;
        voters++;
        bool is_emptied = strcmp(member->state, "emptied") == 0;
        emptied += is_emptied;
        reachable += !is_emptied && (member->self || member->connected);
    }
    if (voters == 0 || (is_new && reachable + emptied > voters / 2)) {
        cli_message("the responding node is not in a cluster yet: it is waiting for the other "
                    "members to start, or for kathikon cluster add or kathikon cluster replace");
    } else if (2 * emptied >= voters) {
        cli_message(
            "the cluster cannot elect a leader, because %zu of its %zu voters have lost their "
            "data; put their data directories back, or follow the runbook for a lost majority",
            emptied, voters);
    } else if (reachable > voters / 2) {
        cli_message("node %" PRIu64 " knows no leader: an election is in progress, or this node "
                    "cannot reach the leader; try again in a few seconds, or ask another node",
                    self);
    } else {
        cli_message("node %" PRIu64 " cannot reach a majority: it reaches %zu of %zu voters, and "
                    "%zu are required, so it cannot enqueue or claim jobs. This is only that "
                    "node's view. If it is cut off, the other nodes may still have a leader: ask "
                    "them with --nodes",
                    self, reachable, voters, voters / 2 + 1);
    }
    return true;
}

void diagnose_leader(const struct cli *cli)
{
    struct kth_member_list *list = NULL;
    const struct call_engine *calls = &cli->client->engine.calls;
    if (calls->node_error[0] != '\0' && calls->node_error_rank == NODE_ERROR_UNREACHABLE) return;
    kth_client_set_timeout(cli->client, PROBE_DELAY_MS);
    if (kth_cluster(cli->client, &list) != KTH_OK) return;
    (void)leader_check(list);
    kth_member_list_free(list);
}
