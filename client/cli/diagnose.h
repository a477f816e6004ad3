/* diagnose.h - Connection diagnostics.
 *
 * If no node accepts a request, the cluster may be in a failover, so the CLI keeps waiting and
 * tells the user what it is waiting for. The CLI gives up early if the listed ports can never serve
 * it, for example because they are HTTP ports or their TLS setting differs from the client's. */
#ifndef KTH_CLIENT_CLI_DIAGNOSE_H
#define KTH_CLIENT_CLI_DIAGNOSE_H

#include "client/cli/cli.h"

/* Enables diagnostics for cli->client, which must be open. */
void diagnose_begin(const struct cli *cli);

/* Returns the problem that probing found with the listed nodes, or "" if it found none. */
const char *diagnose_reason(void);

/* Returns true if none of the listed ports can ever serve this client, so retrying is pointless. */
bool diagnose_is_hopeless(const struct cli *cli);

/* Returns true if the user listed no nodes and nothing listens on the default address. */
bool diagnose_no_local_node(const struct cli *cli);

/* Returns true, and prints the reason, if the member list @list has no leader. */
bool leader_check(const struct kth_member_list *list);

/* Explains a request timeout by fetching the member list and passing the list to leader_check().
 * Prints nothing if no node responds. */
void diagnose_leader(const struct cli *cli);

#endif
