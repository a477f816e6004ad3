/* session_pool.h - sessions for callers who want none: whoever claims with a lease alone gets it in one of these.
 *
 * A session serves one claim at a time, so that its claim numbers come one after the other, and many after each other.
 * It gets no heartbeat, so each lease runs by itself; it is opened again each hour, and never ended, so that a restart of
 * the node takes no job from anybody. After a week without a claim it is forgotten, and ends by itself a day later. */
#ifndef KTH_RPC_API_UPSTREAM_SESSION_POOL_H
#define KTH_RPC_API_UPSTREAM_SESSION_POOL_H

#include "raft_fsm/base/job_id.h"
#include "rpc/api/upstream/node_conn.h"
#include "rpc/net/ring.h"

#define LEASE_SESSIONS_MAX 8192u

struct lease_session {
    struct ring link;
    struct kth_id id;
    uint64_t number;    /* of its last claim that was answered */
    uint64_t opened_ms; /* os_now_ms(), when the cluster last heard of it; 0: it has to be opened */
    uint64_t used_ms;
    uint64_t full_until_ms; /* it holds as many jobs as it may */
};

struct session_pool {
    struct node_conn *node_conn;
    struct ring free; /* that serve no claim, the one that did last first */
    uint32_t count;
    struct node_call renewal;
    struct lease_session *renewed; /* by that */
};

void session_pool_init(struct session_pool *leases, struct node_conn *node_conn);

/* Requires: all were given back. */
void session_pool_release(struct session_pool *leases);

/* Each second: renews one that has to be. */
void session_pool_look(struct session_pool *leases);

/* A session for one claim. NULL: there are too many, or no memory. */
struct lease_session *session_pool_take(struct session_pool *leases);
void session_pool_give_back(struct session_pool *leases, struct lease_session *session);

/* The command that opens it, or says that it is still wanted. */
void lease_session_encode_open(const struct lease_session *session, struct buffer *to);

#endif
