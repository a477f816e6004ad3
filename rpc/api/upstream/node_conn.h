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

#define UPLINK_HELD_MAX  500u /* calls that are held on one connection */
#define UPLINK_LINES_MAX 10u  /* the first for calls that are answered at once */

struct uplink_line;

struct uplink {
    uv_loop_t *loop;
    int (*open_fd)(
        void *context); /* a connected socket to the node, which does not block; -1: none now */
    void *context;
    const struct token *token;
    bool names_each;                             /* see calls.h */
    struct uplink_line *lines[UPLINK_LINES_MAX]; /* NULL: not opened yet */
    uint64_t plain_until_ms;                     /* the cluster knows no traces; asked again then */
    uv_timer_t last; /* closes last, from the loop, also if there was no line */
    uint32_t closing;
    void (*closed)(struct uplink *uplink);
};

/* A call, and the line that has it. */
struct asked {
    struct call call;
    struct uplink_line *line; /* NULL: it is not on its way */
    /* Those of the call, while the uplink has its own there. */
    bool (*prepare)(struct call *call, uint64_t now_ms);
    void (*done)(struct call *call);
};

/* @token: who asks, told with each connection; empty: nobody in particular. Outlives it. */
void uplink_init(struct uplink *uplink, uv_loop_t *loop, int (*open_fd)(void *context),
                 void *context, const struct token *token);

/* True while the node has let him in: at least one connection is open. */
bool uplink_is_open(const struct uplink *uplink);

/* Requires: no call is on its way. @closed comes from the loop. */
void uplink_close(struct uplink *uplink, void (*closed)(struct uplink *uplink));

/* Sends @asked->call, whose `done` is called from the loop, once. @held: it may be answered late. False: there
 * are too many that are held, or no memory. */
bool uplink_submit(struct uplink *uplink, struct asked *asked, bool held);

/* Forgets what was asked and what came of it: returns the command, which is empty. Requires: it is not on its way. */
struct buffer *uplink_renew(struct asked *asked);

/* Does nothing if it is not on its way. The node is told to forget it. */
void uplink_withdraw(struct asked *asked);

/* `done` was called: it can be sent again. */
void uplink_answered(struct asked *asked);

#endif
