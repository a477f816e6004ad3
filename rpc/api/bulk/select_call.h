/* select_call.h - Sends QUERY_SELECT for a handler that merges several pages into one response. */
#ifndef KTH_RPC_API_BULK_SELECT_CALL_H
#define KTH_RPC_API_BULK_SELECT_CALL_H

#include "raft_fsm/command/queries/select_queries.h"
#include "rpc/api/request.h"

/* Sends @query, and calls @then after a failure too. */
void select_call_send(struct api_request *request, const struct query_select *query,
                      void (*then)(struct api_request *request));

/* Decodes the result, and advances the cursor of @query, which is empty after the last page. Returns
 * false if the request was rejected. */
bool select_call_read(struct api_request *request, struct query_select *query,
                      struct select_result *page_out);

#endif
