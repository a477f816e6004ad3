/* call_events.h - what nodes say, what a lost connection means, and what becomes of the calls.
 * Below calls.c, which sends them. */
#ifndef KTH_RPC_CLIENT_CALL_EVENTS_H
#define KTH_RPC_CLIENT_CALL_EVENTS_H

#include "rpc/client/calls.h"

/* The call is over: its `done` is to be called. Requires: it is open, or could not be. */
void calls_finish(struct calls *calls, struct call *call, enum kth_status status);

/* Closes the connection; what was on its way goes back to the line. @failed: the node is tried last from
 * now, perhaps after a pause. */
void calls_hang_up(struct calls *calls, uint64_t now_ms, bool failed);

/* The same for a connection that was lost. One that was idle is no failure of the node. */
void calls_lose(struct calls *calls, uint64_t now_ms, const char *why);

/* A call is over, and was not answered. A node that answers none for a while is left for another, although it
 * may give signs of life: one that is cut off from the others does. */
void calls_note_late(struct calls *calls, uint64_t now_ms);

/* Leaves the connected node for another one. Returns false if only one node is listed. */
bool calls_try_another(struct calls *calls, uint64_t now_ms);

/* Returns true if the connected node belongs to the cluster that @call is for. Otherwise leaves the node, and ends the call with
 * KTH_ERR_CONFLICT if all listed nodes belong to other clusters. */
bool calls_check_cluster(struct calls *calls, struct call *call, uint64_t now_ms);

/* Takes all events that the bytes received so far hold. */
void calls_handle_events(struct calls *calls, uint64_t now_ms);

#endif
