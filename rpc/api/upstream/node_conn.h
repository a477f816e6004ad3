/* node_conn.h - the way of one who asks to the node: calls of the client protocol (rpc/client) over sockets inside the
 * process, so that rights, limits, forwarding and deadlines are where they are for everybody.
 *
 * Jobs come with their traces (TRACED_TABLE in raft_fsm/command). A cluster that knows none gets the same without them,
 * and nobody here has to care.
 *
 * Calls that may be held (claims, waiting for a job) have connections of their own, so that they never stand
 * before one that ends a job. All are opened when they are needed. Loop thread only. */
#ifndef KTH_RPC_API_UPSTREAM_NODE_CONN_H
#define KTH_RPC_API_UPSTREAM_NODE_CONN_H

#include <uv.h>

#include "rpc/client/calls.h"

#define NODE_CONN_HELD_MAX     500u /* calls that are held on one connection */
#define NODE_CONN_CHANNELS_MAX 10u  /* the first for calls that are answered at once */

struct node_conn_channel;

struct node_conn {
    uv_loop_t *loop;
    int (*open_fd)(
        void *context); /* a connected socket to the node, which does not block; -1: none now */
    void *context;
    const struct token *token;
    bool names_each;                                         /* see calls.h */
    struct node_conn_channel *lines[NODE_CONN_CHANNELS_MAX]; /* NULL: not opened yet */
    uint64_t plain_until_ms; /* the cluster knows no traces; asked again then */
    uv_timer_t last;         /* closes last, from the loop, also if there was no line */
    uint32_t closing;
    void (*closed)(struct node_conn *node_conn);
};

/* A call, and the line that has it. */
struct node_call {
    struct call call;
    struct node_conn_channel *line; /* NULL: it is not on its way */
    /* Those of the call, while the uplink has its own there. */
    bool (*prepare)(struct call *call, uint64_t now_ms);
    void (*done)(struct call *call);
};

/* @token: who asks, told with each connection; empty: nobody in particular. Outlives it. */
void node_conn_init(struct node_conn *node_conn, uv_loop_t *loop, int (*open_fd)(void *context),
                    void *context, const struct token *token);

/* True while the node has let him in: at least one connection is open. */
bool node_conn_is_open(const struct node_conn *node_conn);

/* Requires: no call is on its way. @closed comes from the loop. */
void node_conn_close(struct node_conn *node_conn, void (*closed)(struct node_conn *node_conn));

/* Sends @asked->call, whose `done` is called from the loop, once. @held: it may be answered late. False: there
 * are too many that are held, or no memory. */
bool node_conn_submit(struct node_conn *node_conn, struct node_call *asked, bool held);

/* Forgets what was asked and what came of it: returns the command, which is empty. Requires: it is not on its way. */
struct buffer *node_conn_renew(struct node_call *asked);

/* Does nothing if it is not on its way. The node is told to forget it. */
void node_conn_withdraw(struct node_call *asked);

/* `done` was called: it can be sent again. */
void node_conn_answered(struct node_call *asked);

#endif
