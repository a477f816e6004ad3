/* usage_output.h - Prints the usage report for `kathikon stats` and `cluster status`.
 *
 * Both functions accept NULL for a report that is unavailable. */
#ifndef KTH_CLIENT_CLI_CLUSTER_USAGE_OUTPUT_H
#define KTH_CLIENT_CLI_CLUSTER_USAGE_OUTPUT_H

#include "raft_fsm/command/queries/usage_queries.h"

/* Adds the key "usage" to the open JSON object. */
void usage_output_json(const struct usage_result *usage);

/* Prints the report, and warns about each limit whose usage is high. */
void usage_output_text(const struct usage_result *usage);

#endif
