/* path_check.h - Checks for --check-config that the node could use its configured paths. */
#ifndef KTH_NODE_PATH_CHECK_H
#define KTH_NODE_PATH_CHECK_H

#include "node/config/config.h"

/* Checks `data`, `audit_log` and `first_admin` with the permissions of this process, and returns the
 * status. Creates and locks nothing, because the node may be running. */
enum kth_status path_check(const struct config *config, struct error *err);

#endif
