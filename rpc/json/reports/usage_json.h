/* usage_json.h - The JSON form of the usage report, for the HTTP API and the CLI. */
#ifndef KTH_RPC_JSON_REPORTS_USAGE_JSON_H
#define KTH_RPC_JSON_REPORTS_USAGE_JSON_H

#include "raft_fsm/command/queries/usage_queries.h"
#include "rpc/json/json_write.h"

/* Adds the report's keys to the open object. */
void usage_json(struct json_out *out, const struct usage_result *usage);

#endif
