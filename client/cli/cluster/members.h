/* members.h - the nodes of a cluster, as one of them lists them; and what each says when it is asked alone. */
#ifndef KTH_CLIENT_CLI_CLUSTER_MEMBERS_H
#define KTH_CLIENT_CLI_CLUSTER_MEMBERS_H

#include "client/cli/tool.h"

#define WHY_SIZE 640u /* words on what is wrong with a node, or with the cluster */

/* NULL: there is none. */
const struct kth_member *member_find(const struct kth_member_list *list, uint64_t id);
const struct kth_member *member_leading(const struct kth_member_list *list);
const struct kth_member *member_answering(const struct kth_member_list *list);

/* "leader", "voter", "standby", "joining", "emptied" or "left behind". */
const char *member_role_text(const struct kth_member *member);

/* A request to one node, over a new connection: the process that answered before may have been another one. */
struct node_probe {
    const char *address;
    uint64_t cluster_id; /* the node must belong to this cluster, or to none */
    uint32_t timeout_ms;
    const char *name; /* of this client, for the node's log */
};

/* Asks the node for its list of members. Returns KTH_ERR_CONFLICT if it belongs to another cluster. After any error, @why_out has
 * the reason. */
enum kth_status members_ask(const struct node_probe *probe, struct kth_member_list **list_out,
                            char why_out[WHY_SIZE]);

/* The highest feature level that all members know: each is asked by itself, and has @timeout_ms for its answer. False: one
 * does not say; @why_out has words about it. */
bool level_of_all(const struct kth_member_list *members, uint32_t timeout_ms, uint32_t *level_out,
                  char why_out[WHY_SIZE]);

#endif
