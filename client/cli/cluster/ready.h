/* ready.h - what a node's own answer says of it: may the next one be restarted? The same as /readyz of its HTTP port, but over the
 * client protocol, and by a query that nodes of each release answer. */
#ifndef KTH_CLIENT_CLI_CLUSTER_READY_H
#define KTH_CLIENT_CLI_CLUSTER_READY_H

#include "client/cli/cluster/members.h"

enum ready {
    READY_YES,
    READY_BEHIND, /* it lacks the end of the log, and nothing else */
    READY_NO,
};

/* @list was given by the node. @id: which node it has to be; 0: any. @entry: it has to have applied the log up to there.
 * Anything but READY_YES: @why_out says why. */
enum ready ready_look(const struct kth_member_list *list, uint64_t id, uint64_t entry,
                      char why_out[WHY_SIZE]);

/* Asks the node for its list of members, and judges it as ready_look() does. */
enum ready ready_ask(const struct node_probe *probe, uint64_t id, uint64_t entry,
                     char why_out[WHY_SIZE]);

#endif
