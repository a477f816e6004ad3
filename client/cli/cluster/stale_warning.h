/* stale_warning.h - Warnings for a dump or backup with --stale, which can contain less than the
 * operator expects. */
#ifndef KTH_CLIENT_CLI_CLUSTER_STALE_WARNING_H
#define KTH_CLIENT_CLI_CLUSTER_STALE_WARNING_H

#include "client/cli/cli.h"

/* Warns if --nodes lists both sides of a forced recovery, because the new cluster is then read.
 * Also warns if the node has log entries that it cannot apply without a leader. The CLI must be
 * connected. */
void stale_warn(const struct cli *cli);

#endif
