/* members.h - Helpers for member lists, and queries sent directly to individual nodes. */
#ifndef KTH_CLIENT_CLI_CLUSTER_MEMBERS_H
#define KTH_CLIENT_CLI_CLUSTER_MEMBERS_H

#include "client/cli/cli.h"

#define WHY_SIZE 640u /* Buffer size for an error message about a node or the cluster. */

/* These three functions look up a member in @list: the member with @id, the leader, or the node
 * that sent the list. Each returns NULL if there is no such member. */
const struct kth_member *member_find(const struct kth_member_list *list, uint64_t id);
const struct kth_member *member_leader(const struct kth_member_list *list);
const struct kth_member *member_self(const struct kth_member_list *list);

/* Returns "leader", "voter", "standby", "joining", "emptied" or "left behind". */
const char *member_role_text(const struct kth_member *member);

/* A request to one node. It uses a new connection, because the node may have restarted. */
struct node_probe {
    const char *address;
    /* The request fails if the node belongs to a cluster with a different id. */
    uint64_t cluster_id;
    uint32_t timeout_ms;
    const char *name; /* The client name for the node's log. */
};

/* Fetches the node's member list. Returns KTH_ERR_CONFLICT if the node belongs to another cluster.
 * On any error, writes the reason to @why_out. */
enum kth_status members_fetch(const struct node_probe *probe, struct kth_member_list **list_out,
                              char why_out[WHY_SIZE]);

/* Finds the highest feature level that all members support. Queries each member with a timeout of
 * @timeout_ms. If a member does not respond, writes the reason to @why_out and returns false. */
bool members_common_level(const struct kth_member_list *members, uint32_t timeout_ms,
                          uint32_t *level_out, char why_out[WHY_SIZE]);

#endif
