/* call_engine.h - The client engine: routes, pipelines, retries and times out calls.
 *
 * A call is one command or query. Calls are pipelined on one connection, to the leader if it is
 * known. If the node is down, is overloaded, is not the leader or does not know the outcome, the
 * engine retries the call on the next node or on the hinted leader. Retries are safe because every
 * command carries a job id, claim number or lease token that lets the cluster detect duplicates. At
 * its deadline a call fails with KTH_ERR_TIMEOUT if it definitely had no effect, and with
 * KTH_ERR_UNKNOWN otherwise. Calls take effect in any order, unless they are in a call_sequence.
 *
 * The engine never blocks and must be driven by a poll loop. The submitter owns each call and must
 * not move it until it is DONE or withdrawn. Not thread-safe. */
#ifndef KTH_RPC_CLIENT_CALL_ENGINE_H
#define KTH_RPC_CLIENT_CALL_ENGINE_H

#include <stdint.h>

#include "rpc/client/call_sequence.h"
#include "rpc/client/dial.h"
#include "rpc/client/endpoints.h"
#include "rpc/client/open_calls.h"
#include "rpc/client/scouts.h"

#define CALL_ENGINE_SENT_MAX 256u /* Maximum calls in flight. Further calls are queued. */
#define CALL_NODE_ERROR_SIZE 320u /* Small enough to fit in a call's error message. */
/* In a node error, this text precedes the node's own reason for ending a connection. */
#define CALL_CONNECTION_REJECTED " rejected the connection: "

/* Ranks node errors from least to most informative. When several nodes fail, a timeout message
 * quotes the error with the highest rank. A newer error from the same node replaces that error,
 * whatever its rank. */
enum node_error_rank { NODE_ERROR_UNREACHABLE, NODE_ERROR_REPORTED, NODE_ERROR_SETTINGS };

struct call_engine {
    const char *name; /* The program's name. Not owned. */
    struct endpoints endpoints;
    struct dial dial;
    struct open_calls open;
    struct call_list over; /* Calls in CALL_OVER. */
    /* Current limit on calls in flight: sent_limit, or the node's limit if that is lower. */
    uint32_t sent_max;
    uint32_t sent_limit;   /* CALL_ENGINE_SENT_MAX unless the owner changes it. */
    uint32_t node;         /* Index of the connected endpoint. */
    uint64_t node_id;      /* From the connected node's welcome frame. 0: there was none yet. */
    uint64_t leader_id;    /* The leader that this welcome named, or 0. */
    struct scouts *scouts; /* Set while the engine looks for an alternative to a silent node. */
    uint64_t dialed_at_ms; /* When the current connection was started. */
    bool prefetched;       /* The other nodes' names were resolved during this connection. */
    uint32_t ping_ms;      /* The round-trip time of the latest ping. */
    /* The connected node's cluster, from its welcome frame. 0: the node is not in a cluster yet. */
    uint64_t cluster_id;
    uint64_t pinned_id;  /* Send calls only to nodes of this cluster. 0: any node. */
    bool pins;           /* If true, pinned_id is set to the cluster that sends the first result. */
    uint32_t redirects;  /* Redirects followed since the last response. */
    uint32_t rejections; /* Consecutive nodes that permanently rejected this client. */
    uint32_t handshake_timeouts; /* Consecutive handshake timeouts. */
    uint64_t resume_at_ms;       /* Earliest time for the next connection. */
    bool fresh;                  /* A call was submitted since the last step. */
    /* Send call->from with every call, not only with commands that go into the audit log. */
    bool always_send_from;
    /* The calls come from unrelated clients, so only those with `keeps_order` need to stay in order. */
    bool is_shared;
    bool draining; /* The connection is draining and takes no new calls. */
    uint64_t drain_until_ms;
    uint32_t upload_ms; /* How long an advancing upload has delayed the pong, up to a limit. */
    /* Timeout for connecting to one node. The handshake gets the same time again. */
    uint32_t connect_timeout_ms;
    uint64_t ping_at_ms; /* When the outstanding ping was sent. 0: none. */
    /* The node has responded to no call since this time. 0: no calls are in flight. */
    uint64_t unanswered_since_ms;
    char node_error[CALL_NODE_ERROR_SIZE]; /* The last node error. Cleared by a response. */
    uint32_t node_error_source;            /* Index of the endpoint that caused node_error. */
    uint8_t node_error_rank;               /* enum node_error_rank. */
    struct {                               /* The search for a node that has QUERY_SELECT. */
        uint32_t next;
        char members[WIRE_NODES_MAX + 1]; /* From the last welcome, unless they join `endpoints`. */
    } search;
};

/* Initializes the engine. calls->endpoints must already be parsed. */
void call_engine_init(struct call_engine *calls, const char *name, uint32_t connect_timeout_ms);

/* Closes the connection and frees the engine's memory. No call may be open. */
void call_engine_release(struct call_engine *calls);

/* Frees a forked child's copy of an engine that the parent still uses. Sends nothing to the node,
 * and forgets the parent's open calls. */
void call_engine_drop(struct call_engine *calls);

/* Queues @call, which must be NEW or DONE. Its command must be encoded, unless it has `prepare`. */
void call_engine_submit(struct call_engine *calls, struct call *call);

/* Removes @call from the engine without calling `done`. The call must be open or in CALL_OVER, and
 * returns to CALL_NEW. */
void call_engine_withdraw(struct call_engine *calls, struct call *call);

/* Fails all open calls as if their deadlines had passed. Used when further waiting is pointless. */
void call_engine_give_up(struct call_engine *calls);

/* Performs all I/O and timeouts that are due, then calls `done` for each finished call. */
void call_engine_step(struct call_engine *calls);

/* Sends queued calls without reading, closing the connection or calling `done`. A submitter uses
 * this while another thread polls the descriptor. Check call_engine_due_ms() afterwards. */
void call_engine_push(struct call_engine *calls);

/* Return what to wait for before the next call_engine_step(). The first function returns the
 * descriptor (-1 for none) and its poll events. The second returns a deadline on the os_now_ms()
 * clock (UINT64_MAX for none). */
int call_engine_wait_fd(const struct call_engine *calls, short *events_out);
uint64_t call_engine_due_ms(const struct call_engine *calls);

#endif
