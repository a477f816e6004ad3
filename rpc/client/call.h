/* call.h - One client command or query, with its request, result and retry state. */
#ifndef KTH_RPC_CLIENT_CALL_H
#define KTH_RPC_CLIENT_CALL_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"
#include "rpc/client/containers/ordered_set.h"
#include "rpc/net/ring.h"

#define CALL_ERROR_SIZE 384u

enum call_state {
    CALL_NEW,
    CALL_QUEUED, /* A call is "open" while it is QUEUED, PAUSED or SENT. See open_calls.h. */
    CALL_PAUSED,
    CALL_SENT,
    CALL_OVER, /* The outcome is known, but `done` has not been called yet. */
    CALL_DONE,
};

/* A call's place in a sequence. Private to call_sequence.h. */
struct call_order {
    struct call_sequence *sequence; /* NULL if the call is independent of all others. */
    uint64_t position;
    struct ring link;
    uint64_t group;     /* For a command on one existing job: the key of its ordered group. */
    uint32_t wave;      /* For such a command: see struct planned_job. */
    struct buffer keys; /* For a bulk command: its ordered groups and unique keys. */
    struct withheld_jobs *withheld;
    uint16_t place; /* The 1-based position in the list of actions that is in flight, or 0. */
    bool has_dependencies;
    bool is_admitted;
};

struct call {
    /* The request, set by the caller. */
    struct buffer command; /* One encoded command. Freed by call_release(). */
    uint64_t deadline_ms;  /* On the os_now_ms() clock. */
    /* If nonzero, each new part of the response resets the deadline to this many milliseconds from
     * now. */
    uint32_t stall_ms;
    bool any_node;    /* The call does not need the leader. */
    bool stale;       /* The node responds from its local state. Implies any_node. */
    bool keeps_order; /* See is_shared in call_engine.h. */
    /* Send an enqueue or a claim in the version whose result has details such as the stored ids or
     * the group of a job. A query always gets its full result. */
    bool wants_details;
    /* The caller recognizes jobs whose contents are hidden; see command/queries/operate.h. */
    bool accepts_hidden;
    /* Ask for the links of jobs, if the query is in LINKS_TABLE. See `lacks_links`. */
    bool wants_links;
    /* Send only to nodes of this cluster. If 0, the engine's pinned_id applies. */
    uint64_t cluster_id;
    /* Address of the client on whose behalf the call is made, for the node's log. NULL: none. */
    const char *from;
    void *context; /* Caller's data for `prepare`. */
    void *owner;   /* Caller's data for `done`. */
    /* Re-encodes `command` before each attempt, so that a long poll can send its remaining wait
     * time. Returns false if memory runs out. NULL for calls that do not wait. */
    bool (*prepare)(struct call *call, uint64_t now_ms);
    /* Called once from call_engine_step(), and may submit calls. May be NULL. */
    void (*done)(struct call *call);

    /* The result, valid in CALL_DONE. */
    enum kth_status status;
    struct slice body;    /* Body of a successful result. Owned by the call. */
    uint64_t answered_by; /* Cluster id of the node that responded, or 0 if it is in no cluster. */
    /* A node of 0.11.0 rejected `wants_links`, so the engine repeated the query without it. */
    bool lacks_links;
    char message[CALL_ERROR_SIZE];

    /* Private to the engine. */
    enum call_state state;
    uint16_t type;
    bool maybe_applied; /* An earlier attempt may have taken effect. */
    uint32_t attempts;
    uint32_t old_nodes; /* Consecutive attempts at nodes that lack QUERY_SELECT. */
    uint32_t reply_ms;  /* The last part of the time limit, reserved for the node's response. */
    uint8_t *answer;
    size_t arrived_max;                  /* Size of the longest partial response so far. */
    uint64_t number;                     /* Submission order. */
    uint64_t request_id;                 /* Valid in CALL_SENT. */
    struct ordered_set_node by_deadline; /* Used while the call is open. */
    struct ordered_set_node queue_node;  /* Used in CALL_QUEUED and CALL_PAUSED. */
    struct call *next;                   /* Links finished calls in a struct call_list. */
    struct call *previous;
    struct call_order order;
};

/* Initializes an empty call whose command may grow to @command_bytes_max bytes. */
void call_init(struct call *call, size_t command_bytes_max);
void call_release(struct call *call); /* The call must be NEW or DONE. */

/* Clears the result so that the call can be submitted again. The call must be NEW or DONE. */
void call_reset(struct call *call);

static inline bool call_is_open(const struct call *call)
{
    return call->state >= CALL_QUEUED && call->state <= CALL_SENT;
}

/* Returns true if the call changes state. Such a call may have taken effect even if no response
 * arrived. Membership changes count as writes. */
bool call_is_write(const struct call *call);

/* Returns the time left until @until_ms, capped at the longest wait that a node accepts. */
static inline uint32_t call_wait_left_ms(uint64_t until_ms, uint64_t now_ms)
{
    uint64_t left = until_ms > now_ms ? until_ms - now_ms : 0;
    return left < KTH_WAIT_MS_MAX ? (uint32_t)left : KTH_WAIT_MS_MAX;
}

struct call_list {
    struct call *first;
    struct call *last;
};

void call_list_add(struct call_list *list, struct call *call);
void call_list_remove(struct call_list *list, struct call *call);

#endif
