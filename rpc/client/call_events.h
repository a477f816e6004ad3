/* call_events.h - Handles responses and connection loss, and decides whether to retry each call.
 * This is the lower half of the engine. call_engine.c sends the requests. */
#ifndef KTH_RPC_CLIENT_CALL_EVENTS_H
#define KTH_RPC_CLIENT_CALL_EVENTS_H

#include "rpc/client/call_engine.h"

/* Finishes @call with @status and queues its `done` callback. The call must not be OVER already. */
void call_engine_finish(struct call_engine *calls, struct call *call, enum kth_status status);

/* Ends the search for another node, if one is running. */
void call_engine_stop_scouts(struct call_engine *calls);

/* Closes the connection and requeues the calls in flight. If @failed, the node moves to the end of
 * the rotation, and the next connection may be delayed by a backoff. */
void call_engine_disconnect(struct call_engine *calls, uint64_t now_ms, bool failed);

/* Handles a lost connection. Losing an idle connection does not count as a node failure. */
void call_engine_connection_lost(struct call_engine *calls, uint64_t now_ms, const char *why);

/* Records that a call timed out. If the node has not responded to any call for a while, switches to
 * another node. Pings cannot detect such a node, because a node that is cut off from the cluster
 * still responds to pings. */
void call_engine_record_timeout(struct call_engine *calls, uint64_t now_ms);

/* Switches to another node. Returns false if only one node is listed. */
bool call_engine_try_another(struct call_engine *calls, uint64_t now_ms);

/* Returns true if the connected node belongs to the cluster that @call is meant for. Otherwise
 * switches to another node, and fails the call with KTH_ERR_CONFLICT if all listed nodes belong to
 * other clusters. */
bool call_engine_check_cluster(struct call_engine *calls, struct call *call, uint64_t now_ms);

/* Handles all protocol events in the bytes received so far. */
void call_engine_handle_events(struct call_engine *calls, uint64_t now_ms);

#endif
