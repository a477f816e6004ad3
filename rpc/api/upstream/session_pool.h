/* session_pool.h - A pool of sessions that hold the leases for HTTP workers that have no session of
 * their own.
 *
 * A pooled session serves one claim at a time, so that its claim numbers stay sequential. The
 * session is then reused for other claims. It gets no heartbeats, so each lease expires
 * independently. The pool renews each session every hour and never ends a session, so restarting
 * the node does not revoke any lease. After a week without a claim the pool drops the session,
 * which then expires within a day. */
#ifndef KTH_RPC_API_UPSTREAM_SESSION_POOL_H
#define KTH_RPC_API_UPSTREAM_SESSION_POOL_H

#include "raft_fsm/base/job_id.h"
#include "rpc/api/upstream/node_conn.h"
#include "rpc/net/ring.h"

/* One session for each connection of the largest HTTP port; wait_slot.c has further limits. */
#define LEASE_SESSIONS_MAX 32768u

struct lease_session {
    struct ring link;
    struct kth_id id;
    uint64_t number;    /* The number of the last successful claim. */
    uint64_t opened_ms; /* os_now_ms() of the last renewal, or 0 if it must be opened. */
    uint64_t tried_ms;  /* When the pool last tried to renew the session, or 0. */
    uint64_t used_ms;
    /* The session has reached its lease limit and is not used until this time. */
    uint64_t full_until_ms;
};

struct session_pool {
    struct node_conn *node_conn;
    struct ring free; /* Sessions that are not serving a claim, most recently used last. */
    uint32_t count;
    struct node_call renewal;
    struct lease_session *renewed; /* The session being renewed, or NULL. */
};

void session_pool_init(struct session_pool *pool, struct node_conn *node_conn);

/* Frees the pool. All sessions must have been given back. */
void session_pool_release(struct session_pool *pool);

/* Renews one session, if any is due for renewal. Call this once per second. */
void session_pool_tick(struct session_pool *pool);

/* Takes a session for one claim. Returns NULL at the session limit or if allocation fails. */
struct lease_session *session_pool_take(struct session_pool *pool);
void session_pool_give_back(struct session_pool *pool, struct lease_session *session);

/* Encodes the command that opens or renews @session. */
void lease_session_encode_open(const struct lease_session *session, struct buffer *to);

#endif
