/* calls.h - requests on their way: which node they go to, what is tried again, when they are over.
 *
 * A call is one command or query. It is sent to the node at hand (the leader, where that is
 * known), together with others on one connection, and sent again, to the next node or to the
 * leader that was named, when a node has gone, is overloaded, is not the leader or cannot tell.
 * That is safe for all commands: each carries an id, a claim number or a token by which the
 * cluster knows it again. At its deadline a call ends: KTH_ERR_TIMEOUT if it certainly changed
 * nothing, KTH_ERR_UNKNOWN if a command may have been done.
 *
 * Nothing here blocks: it is for a loop that polls. A call is owned by who submitted it and stays
 * where it is until it is DONE or was withdrawn. One owner, no threads. */
#ifndef KTH_RPC_CLIENT_CALLS_H
#define KTH_RPC_CLIENT_CALLS_H

#include <stdbool.h>
#include <stdint.h>

#include "rpc/client/dial.h"
#include "rpc/client/endpoints.h"
#include "rpc/client/open_calls.h"

#define CALLS_SENT_MAX    256u /* calls on their way at once; further ones wait in line */
#define CALL_TROUBLE_SIZE 320u /* a part of a call's words */

/* How much a trouble tells of what is wrong with the cluster, or with how it is asked. Of those of several nodes the
 * words of calls have the one that tells most, until that node has another one. */
enum trouble { TROUBLE_AWAY, TROUBLE_NODE, TROUBLE_SETTINGS };

struct calls {
    const char *name;            /* of the program; the owner's memory */
    uint32_t connect_timeout_ms; /* for one node, and again for its greeting */
    struct endpoints endpoints;
    struct dial dial;
    struct open_calls open;
    struct call_list over; /* OVER */
    uint32_t sent_max;     /* on their way at once: what the node allows, or less */
    uint32_t sent_limit;   /* CALLS_SENT_MAX, unless the owner says otherwise */
    uint32_t node;         /* of the connection */
    uint64_t cluster_id;   /* in the last welcome; 0: that node is in no cluster yet */
    uint64_t pinned_id;    /* only nodes of this cluster get calls; 0: any node does */
    bool pins;             /* the first result sets pinned_id */
    uint32_t redirects;    /* followed since the last answer */
    uint32_t refusals;     /* nodes in a row that will never serve this client */
    uint32_t ignored;      /* greetings in a row that no node answered in time */
    uint64_t resume_at_ms; /* no new connection before */
    bool fresh;            /* submitted since the last step */
    bool names_each;       /* the node hears for whom each call is, whatever it is */
    bool leaving;          /* nothing more is sent on this connection */
    uint64_t leave_at_ms;
    uint64_t ping_at_ms;             /* 0: none is on its way */
    uint64_t owes_since_ms;          /* it has answered none of the calls since; 0: it owes none */
    char trouble[CALL_TROUBLE_SIZE]; /* what went wrong; "" after an answer */
    uint32_t trouble_node;           /* where */
    uint8_t trouble_tells;           /* enum trouble */
};

/* Requires: calls->endpoints was read. */
void calls_init(struct calls *calls, const char *name, uint32_t connect_timeout_ms);

/* Closes the connection. Requires: no call is open. */
void calls_release(struct calls *calls);

/* The same in a child of fork() whose parent goes on with @calls: the node hears nothing, and open calls, which are
 * the parent's, are forgotten. */
void calls_drop(struct calls *calls);

/* Requires: NEW or DONE; the command is encoded, or prepare does it. */
void calls_submit(struct calls *calls, struct call *call);

/* Takes it out: its outcome will not be told. Requires: open or OVER; NEW afterwards. */
void calls_withdraw(struct calls *calls, struct call *call);

/* Ends all that are open, as at their deadlines: who owns them knows that waiting is of no use. */
void calls_give_up(struct calls *calls);

/* Does what can be done now, then calls `done` of those that are over. */
void calls_step(struct calls *calls);

/* Sends what can be sent now, and nothing else: reads nothing, closes nothing, calls no `done`. For a
 * submitter while another thread polls the descriptor; look at calls_due_ms() after it. */
void calls_push(struct calls *calls);

/* What to wait for before the next calls_step(): the descriptor (-1: none), its events, and when it is
 * due at the latest (os_now_ms(); UINT64_MAX: never). */
int calls_wait_fd(const struct calls *calls, short *events_out);
uint64_t calls_due_ms(const struct calls *calls);

#endif
