/* ready.h - Readiness check for rolling restarts. A node must report itself as ready, as it does at
 * /readyz, and must have recent log entries on its disk. The member list alone decides for a node
 * whose release does not report its readiness. */
#ifndef KTH_CLIENT_CLI_CLUSTER_READY_H
#define KTH_CLIENT_CLI_CLUSTER_READY_H

#include "client/cli/cluster/members.h"

/* The values are ordered from best to worst. */
enum ready {
    READY_YES,
    /* The node is ready, but its data differs from another node's, it is a leader that needs all
     * available voters, or it is a voter that cannot reach another voter. The leader cannot see a
     * broken link between two followers, although they may need that link to elect the next
     * leader. */
    READY_DEGRADED,
    READY_BEHIND, /* Healthy, but has not applied the latest log entries. */
    READY_NO,
};

/* Returns the readiness of the node that sent @list. To be ready, the node must have id @id (0
 * accepts any id) and must have stored and applied the log up to index @entry. @health is the
 * node's own judgement. Unless the result is READY_YES, writes the reason to @why_out. */
enum ready ready_evaluate(const struct kth_member_list *list, uint64_t id, uint64_t entry,
                          const struct health_report *health, char why_out[WHY_SIZE]);

/* Fetches the node's member list and returns the result of ready_evaluate(), or READY_NO on an
 * error. */
enum ready ready_probe(const struct node_probe *probe, uint64_t id, uint64_t entry,
                       char why_out[WHY_SIZE]);

#endif
