#include "client/cli/sandbox/readiness.h"

#include <stdio.h>

#include "client/cli/cluster/ready.h"
#include "client/cli/sandbox/ports.h"
#include "client/lib/core/client.h"

#define PROBE_MS 1000u

/* Returns the member list of @node, or NULL. Uses the node's local admin token, because the test
 * may have created users. @health_out may be NULL. */
static struct kth_member_list *node_ask(struct sandbox *sandbox, const struct sandbox_node *node,
                                        struct health_report *health_out)
{
    char address[ADDRESS_SHOW_MAX];
    struct kth_client *client = NULL;
    struct kth_member_list *list = NULL;
    const char *why = "";
    (void)snprintf(address, sizeof(address), PORTS_HOST ":%hu", node->ports[SANDBOX_CLIENT]);
    if (cli_open(address, PROBE_MS, "kathikon sandbox", &client, &why) == KTH_OK) {
        char path[PATH_MAX];
        client->engine.calls.endpoints.alone = true;
        if (kth_client_set_token_file(client, sandbox_path(sandbox, node, "/pass", path)) ==
                KTH_OK &&
            kth_cluster(client, &list) == KTH_OK && health_out != NULL) {
            members_fetch_health(client, list, health_out);
        }
        why = kth_client_error(client);
    }
    if (list == NULL) (void)sandbox_fail(sandbox, "node %u does not respond: %s", node->id, why);
    kth_client_close(client, 0);
    return list;
}

/* Returns the leader in @list, or 0 unless the sender is connected to exactly the running nodes, and
 * all of them vote. A frozen node may or may not count as connected. */
static unsigned leader_of(const struct sandbox *sandbox, const struct kth_member_list *list)
{
    unsigned leader = 0;
    for (unsigned id = 1; id <= SANDBOX_NODES; id++) {
        if (sandbox->nodes[id - 1].state == SANDBOX_FROZEN) continue;
        const struct kth_member *member = member_find(list, id);
        bool is_present = member != NULL && member->voter && (member->self || member->connected);
        if (is_present != (sandbox->nodes[id - 1].pid != 0)) return 0;
        if (is_present && member->leader) leader = id;
    }
    return leader;
}

bool sandbox_is_settled(struct sandbox *sandbox, unsigned *leader_out)
{
    unsigned leader = 0;
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        const struct sandbox_node *node = &sandbox->nodes[i];
        if (node->state != SANDBOX_STARTING && node->state != SANDBOX_STOPPING) continue;
        return sandbox_fail(sandbox, "node %u has not %s", node->id,
                            node->state == SANDBOX_STARTING ? "opened its ports" : "exited");
    }
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        const struct sandbox_node *node = &sandbox->nodes[i];
        struct health_report health;
        char why[WHY_SIZE];
        if (node->state != SANDBOX_UP) continue;
        struct kth_member_list *list = node_ask(sandbox, node, &health);
        if (list == NULL) return false;
        bool is_ready = ready_evaluate(list, node->id, 0, &health, why) <= READY_DEGRADED;
        unsigned seen = leader_of(sandbox, list);
        kth_member_list_free(list);
        if (!sandbox_has_majority(sandbox->nodes)) break;
        if (!is_ready) return sandbox_fail(sandbox, "node %u is not ready: %s", node->id, why);
        if (seen == 0 || (leader != 0 && seen != leader)) {
            return sandbox_fail(sandbox, "the nodes disagree about the leader or the voters");
        }
        leader = seen;
    }
    *leader_out = leader;
    return true;
}

unsigned sandbox_leader_find(struct sandbox *sandbox, unsigned likely)
{
    unsigned first = likely == 0 ? 0 : likely - 1;
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        const struct sandbox_node *node = &sandbox->nodes[(first + i) % SANDBOX_NODES];
        if (node->state != SANDBOX_UP) continue;
        struct kth_member_list *list = node_ask(sandbox, node, NULL);
        const struct kth_member *self = list == NULL ? NULL : member_self(list);
        bool is_leader = self != NULL && self->leader;
        kth_member_list_free(list);
        if (is_leader) return node->id;
    }
    return 0;
}
