/* node_views.h - Asks many nodes in parallel for their member lists and their health, and selects
 * the most reliable view of the cluster. Each node gets one attempt, so a node that is down causes no
 * delay, and all silent nodes share one timeout. */
#ifndef KTH_CLIENT_CLI_CLUSTER_NODE_VIEWS_H
#define KTH_CLIENT_CLI_CLUSTER_NODE_VIEWS_H

#include "client/cli/cluster/members.h"

#define NODE_VIEWS_MAX (2 * ENDPOINTS_MAX) /* The listed nodes, and as many other members. */

struct node_view {
    char address[ENDPOINT_TEXT_SIZE];
    struct kth_client *client;
    struct kth_member_list *list; /* NULL if the node did not send its list. */
    uint64_t id;                  /* The node's id, or 0 if it is unknown. */
    uint64_t cluster_id;          /* 0 if it is unknown, or if the node is in no cluster. */
    /* The node's own judgement. A node that lacks the users gives it when it rejects the login. */
    struct health_report health;
    bool has_rejected_login; /* The node has rejected the login permanently. */
    char error[WHY_SIZE];    /* Why the node did not send its list. */
};

struct node_views {
    uint32_t timeout_ms;
    size_t count;
    struct node_view at[NODE_VIEWS_MAX];
};

/* Asks the nodes in --nodes, with @timeout_ms for each request. If there are several, also asks the
 * members that the client has learned of. Bit i of @silent marks listed node i as silent
 * without asking it. Exits if memory runs out. */
struct node_views *node_views_new(const struct cli *cli, uint32_t silent, uint32_t timeout_ms);
void node_views_free(struct node_views *views);

/* Also asks the members in @list, which is from cluster @cluster_id, that have no view yet. */
void node_views_add_members(struct node_views *views, const struct kth_member_list *list,
                            uint64_t cluster_id);

/* Asks the nodes that have responded again. The other nodes keep their errors, and cause no delay. */
void node_views_refresh(struct node_views *views);

/* Returns the view of @member of cluster @cluster_id, or else the view of whatever is at the member's
 * address. Returns NULL if there is neither. */
const struct node_view *node_views_find(const struct node_views *views,
                                        const struct kth_member *member, uint64_t cluster_id);

/* Returns the most reliable view of cluster @cluster_id, or of any cluster for 0. The order is the
 * newest leader, a node that knows a leader, another member, a node that is out of service, an empty
 * node, and a node that has rejected the login. Returns NULL if no such node has responded. */
const struct node_view *node_views_best(const struct node_views *views, uint64_t cluster_id);

#endif
