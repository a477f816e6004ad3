/* revocation_check.h - Finds the nodes that have not applied a revocation. Such a node still accepts
 * the access token for the requests that it serves without the leader. */
#ifndef KTH_CLIENT_CLI_USERS_REVOCATION_CHECK_H
#define KTH_CLIENT_CLI_USERS_REVOCATION_CHECK_H

#include "client/cli/cli.h"

/* Waits a few seconds at most for all nodes to apply the change that cli->client has just made, and
 * prints a warning for each node that has not. @members is the member list from before the change.
 * Shortens the client's timeout. */
void revocation_check(const struct cli *cli, const struct kth_member_list *members);

/* Waits in the same way, but prints nothing. A node that lags for longer responds to an unknown
 * access token with a retryable error. */
void user_change_wait(const struct cli *cli, const struct kth_member_list *members);

#endif
