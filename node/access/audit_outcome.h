/* audit_outcome.h - Reads what a command did from its result, for the audit log. */
#ifndef KTH_NODE_ACCESS_AUDIT_OUTCOME_H
#define KTH_NODE_ACCESS_AUDIT_OUTCOME_H

#include "raft_fsm/command/result.h"
#include "rpc/json/json_write.h"

/* Returns "ok" or the name of the error. */
const char *audit_outcome_name(enum kth_status status);

/* Returns the outcome of the command with the result @header, and adds the fields that only the
 * result can provide to the open object @json:
 *
 * - An enqueue or a completion has one outcome per job. If those differ, the command's outcome is
 *   "mixed" and `outcomes` lists them.
 * - For a claim, `jobs` lists the claimed jobs.
 * - For a purge or an action on dead letters, `count` is the number of affected jobs. */
const char *audit_outcome_put(struct json_out *json, const struct result_header *header);

#endif
