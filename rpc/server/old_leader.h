/* old_leader.h - Serves QUERY_SELECT on a follower whose leader runs 0.11.0 and rejects that query.
 *
 * This is Raft's read index, built from queries that 0.11.0 lets every user send. All of them travel
 * over the link that carried the selection, so one process responds to them:
 *
 * 1. A linearizable query makes the leader apply every entry that was committed before the request.
 * 2. QUERY_CLUSTER then returns the leader's applied index, which becomes the read index.
 * 3. Another linearizable query makes the leader send its commit index before the next heartbeat.
 *
 * The request is then parked until this node has applied the read index, and the local service runs
 * it. If a step fails, the client gets that error and retries. A later leader change does not matter,
 * because a committed index stays valid. Loop thread only. */
#ifndef KTH_RPC_SERVER_OLD_LEADER_H
#define KTH_RPC_SERVER_OLD_LEADER_H

#include "rpc/server/forward_link.h"

/* Keeps a copy of @bytes if @request, which is about to be forwarded, is a selection. Returns false if
 * allocation fails. */
bool old_leader_prepare(struct request *request, struct slice bytes);

enum old_leader_action {
    OLD_LEADER_RESPOND, /* The response is for the client. */
    OLD_LEADER_HANDLED, /* The request waits for its next step, or has failed. */
    OLD_LEADER_SERVE,   /* The request has its read index, and must be routed again. */
};

/* Advances @request, which is NEW again, after the leader's @response. Returns what the caller must
 * do. */
enum old_leader_action old_leader_on_response(struct forward_link *link, struct request *request,
                                              const struct frame *response);

#endif
