/* diagnose.h - Connection diagnostics.
 *
 * While no node accepts a request, the CLI keeps waiting and tells the user why, because the
 * cluster may be in a failover. The CLI gives up early if the listed ports can never serve it, for
 * example because they are HTTP ports or their TLS setting differs from the client's. */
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

/* Checks @list for a leader. If there is none, prints the reason and returns true. */
bool leader_check(const struct kth_member_list *list);

/* Fetches the member list after a request has timed out, and calls leader_check() on it. Prints
 * nothing if no node responds. */
void diagnose_leader(const struct cli *cli);

#endif
