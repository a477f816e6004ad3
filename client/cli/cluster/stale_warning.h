/* stale_warning.h - Warnings for a dump or backup with --stale, which can contain less than the
 * operator expects. */
#ifndef KTH_CLIENT_CLI_CLUSTER_STALE_WARNING_H
#define KTH_CLIENT_CLI_CLUSTER_STALE_WARNING_H

#include "client/cli/cli.h"

/* Prints a warning in each of these cases. The CLI must be connected.
 *
 * - --nodes lists both a cluster created by a forced recovery and the old cluster. The command then
 *   reads the new cluster, although the operator may expect the old one.
 * - The node has log entries that it cannot apply without a leader. */
void stale_warn(const struct cli *cli);

#endif
