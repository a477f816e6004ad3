/* stale_warning.h - warnings for a dump or a backup with --stale, which can hold less than the operator expects. */
#ifndef KTH_CLIENT_CLI_CLUSTER_STALE_WARNING_H
#define KTH_CLIENT_CLI_CLUSTER_STALE_WARNING_H

#include "client/cli/tool.h"

/* Warns if the new cluster answers although old nodes are listed too, or if the node has log entries that it cannot apply
 * without a leader. Requires: the CLI is connected. */
void stale_warn(const struct tool *tool);

#endif
