/* usage_output.h - Prints the usage report for `kathikon stats` and `cluster status`.
 *
 * The functions accept NULL for a report that is unavailable. */
#ifndef KTH_CLIENT_CLI_CLUSTER_USAGE_OUTPUT_H
#define KTH_CLIENT_CLI_CLUSTER_USAGE_OUTPUT_H

#include "client/lib/calls/node_reports.h"
#include "raft_fsm/command/queries/usage_queries.h"

/* Adds the key "usage" to the open JSON object. */
void usage_output_json(const struct usage_result *usage);

/* Prints the report, and warns about each limit whose usage is high. */
void usage_output_text(const struct usage_result *usage);

/* Receives the description of a problem. problem_warn() prints it as a warning. */
typedef void problem_fn(const char *text);
void problem_warn(const char *text);

/* Calls @warn for each limit whose usage is high. @report must not be NULL. */
void usage_problems(const struct usage_report *report, problem_fn *warn);

/* Warns if the leader rejects jobs because disk space is low. @leader is a client of node @id. */
void usage_warn_full_disk(struct kth_client *leader, uint64_t id, problem_fn *warn);

#endif
