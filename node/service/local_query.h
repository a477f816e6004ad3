/* local_query.h - Queries that the node runs for itself, to collect metrics and history. Never use
 * this for a client's query, because it skips authorization. Loop thread only. */
#ifndef KTH_NODE_SERVICE_LOCAL_QUERY_H
#define KTH_NODE_SERVICE_LOCAL_QUERY_H

#include "node/service/service.h"

/* Runs @query on the local state without authorization, for the node's internal use. Clears @answer
 * and stores the result there. Returns the result's body, or an empty slice on failure. */
struct slice node_service_query_local(const struct node_service *service,
                                      const struct buffer *query, struct buffer *answer);

#endif
