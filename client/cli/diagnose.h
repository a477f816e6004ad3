/* diagnose.h - what the tool does while no node takes its request. A cluster that fails over will, so that it waits, and
 * says for what; but not for a port that never serves clients, or speaks TLS where none was asked for. */
#ifndef KTH_CLIENT_CLI_DIAGNOSE_H
#define KTH_CLIENT_CLI_DIAGNOSE_H

#include "client/cli/tool.h"

/* For tool->client, which was opened. */
void diagnose_begin(const struct tool *tool);

/* What was found out about the nodes that were named, and keeps them from answering; "": nothing. */
const char *diagnose_reason(void);

/* True if none of the ports that were named will ever serve this client: asking again is of no use. */
bool diagnose_is_hopeless(const struct tool *tool);

/* True if nobody listens where no node was named. */
bool diagnose_no_local_node(const struct tool *tool);

/* Says it if no node of @list leads, and why: all that changes something waits then. True: it did. */
bool leader_check(const struct kth_member_list *list);

/* After a call that no node answered in time: the same for the cluster, if one of its nodes tells. */
void diagnose_leader(const struct tool *tool);

#endif
