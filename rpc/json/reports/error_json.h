/* error_json.h - Writes the summary of similar failures, for the HTTP API and the CLI. */
#ifndef KTH_RPC_JSON_REPORTS_ERROR_JSON_H
#define KTH_RPC_JSON_REPORTS_ERROR_JSON_H

#include "raft_fsm/command/queries/search_queries.h"
#include "rpc/json/json_write.h"

void error_row_json(struct json_out *out, const struct error_row *row);

#endif
