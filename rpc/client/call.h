/* call.h - one command or query of a program: what is asked, and what came of it. */
#ifndef KTH_RPC_CLIENT_CALL_H
#define KTH_RPC_CLIENT_CALL_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"
#include "rpc/client/ordered_set.h"

#define CALL_WORDS_SIZE 384u

enum call_state {
    CALL_NEW,
    CALL_QUEUED, /* open from here ... */
    CALL_PAUSED,
    CALL_SENT, /* ... to here; see open_calls.h */
    CALL_OVER, /* its outcome is known, `done` was not called yet */
    CALL_DONE,
};

struct call {
    /* What is asked. Set by the caller. */
    struct buffer command; /* one encoded command; released by call_release() */
    uint64_t deadline_ms;  /* os_now_ms() */
    uint32_t stall_ms;     /* not 0: arriving answer bytes set the deadline this far ahead */
    bool any_node;         /* no leader is needed */
    bool stale;            /* answered by the node from its own state; implies any_node */
    uint64_t cluster_id;   /* only nodes of this cluster get the call; 0: see calls->pinned_id */
    /* The address for which this program asks, as the node's log is to have it; NULL: its own. */
    const char *from;
    void *context; /* the caller's, for prepare */
    void *owner;   /* the caller's, for done */
    /* Called before each sending, to encode `command` again: for calls whose answer may wait for
     * something to happen, and that say how long. NULL: it is answered at once. False: no memory. */
    bool (*prepare)(struct call *call, uint64_t now_ms);
    void (*done)(struct call *call); /* from calls_step(), once; may be NULL. May submit calls. */

    /* What came of it, once DONE. */
    enum kth_status status;
    struct slice body;    /* of a result with KTH_OK; in memory of the call */
    uint64_t answered_by; /* the cluster that gave the result; 0: the node is in none */
    char words[CALL_WORDS_SIZE];

    /* Of the engine. */
    enum call_state state;
    uint16_t type;
    bool maybe; /* an earlier sending may have been done */
    uint32_t attempts;
    uint8_t *answer;
    size_t arrived_max;                  /* bytes of the longest incomplete answer so far */
    uint64_t number;                     /* calls that were submitted later have higher ones */
    uint64_t request_id;                 /* SENT */
    struct ordered_set_node by_deadline; /* while it is open */
    struct ordered_set_node in_line;     /* QUEUED, PAUSED */
    struct call *next;                   /* in a list, once it is over */
    struct call *previous;
};

/* An empty call of at most @command_bytes_max bytes. */
void call_init(struct call *call, size_t command_bytes_max);
void call_release(struct call *call); /* requires: NEW or DONE */

/* Forgets what came of it, so that it can be made again. Requires: NEW or DONE. */
void call_reset(struct call *call);

static inline bool call_is_open(const struct call *call)
{
    return call->state >= CALL_QUEUED && call->state <= CALL_SENT;
}

/* True if it may have done something although no answer came: also a change of the cluster's
 * members. */
bool call_is_write(const struct call *call);

/* What is left of a wait until @until_ms, as a node takes it: each sending says so anew. */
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
