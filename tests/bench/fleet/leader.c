#include "tests/bench/fleet/leader.h"

#include <string.h>
#include <sys/param.h>

#include "tests/bench/fleet/rhythm.h"

bool leader_invites(const char *response)
{
    return strstr(response, "\r\nKathikon-Direct: true\r\n") != NULL;
}

static bool is_busy(const struct leader *leader)
{
    return leader->empty_at > network_now_ms() + BUSY_MS;
}

/* Probes the first node from `node` that is not the home, or ends the search. */
static void probe_from(struct leader *leader, int node)
{
    if (node == leader->home) node++;
    if (node == NODES) return;
    leader->probe.node = node;
    leader->probed_at = network_now_ms();
    connection_send(&leader->probe, "GET /readyz", "");
}

static void on_probe(struct connection *connection, int status, const char *response)
{
    struct leader *leader = connection->owner;
    connection_close(connection);
    if (status == 200 && leader_invites(response)) {
        leader->node = connection->node;
    } else {
        probe_from(leader, connection->node + 1);
    }
}

void leader_init(struct leader *leader)
{
    *leader = (struct leader){.node = NO_NODE, .interval_ms = SEARCH_MS};
    leader->probe = (struct connection){on_probe, leader, 0, NULL};
}

int leader_choose(const struct leader *leader, int home)
{
    return leader->node != NO_NODE && is_busy(leader) ? leader->node : home;
}

void leader_on_response(struct leader *leader, int node, const char *response)
{
    int64_t now = network_now_ms();
    leader->empty_at = MIN(MAX(leader->empty_at, now) + RESPONSE_MS, now + BUCKET_MS);
    if (leader_invites(response)) return;
    leader_forget(leader, node);
    if (leader->node != NO_NODE || !is_busy(leader)) return;
    if (now < leader->search_at || leader->probe.stream != NULL) return;
    leader->search_at = now + leader->interval_ms + network_random(leader->interval_ms);
    leader->interval_ms = MIN(2 * leader->interval_ms, SEARCH_MS_MAX);
    leader->home = node;
    probe_from(leader, 0);
}

void leader_forget(struct leader *leader, int node)
{
    if (node != leader->node) return;
    int64_t soonest = network_now_ms() + network_random(SEARCH_MS);
    leader->node = NO_NODE;
    leader->search_at = MAX(leader->search_at, soonest);
}

void leader_expire_probe(struct leader *leader)
{
    if (leader->probe.stream != NULL && network_now_ms() >= leader->probed_at + PROBE_TIMEOUT_MS) {
        on_probe(&leader->probe, STATUS_FAILED, "");
    }
}
