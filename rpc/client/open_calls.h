/* open_calls.h - the calls that are not over, and where each of them stands: in the line of those
 * to be sent, in a pause before that, or on its way. Knows their deadlines. No input or output, no
 * clock.
 *
 * Whatever is asked takes the same steps, or as many as the logarithm of the count, however many
 * are open. The line is in the order in which calls were submitted, also for those that come back
 * to it. One owner. */
#ifndef KTH_RPC_CLIENT_OPEN_CALLS_H
#define KTH_RPC_CLIENT_OPEN_CALLS_H

#include "rpc/client/call.h"
#include "rpc/client/request_ids.h"

struct open_calls {
    struct ordered_set line; /* QUEUED, by number */
    struct ordered_set
        line_slow;             /* the same, those whose answer may wait for something to happen */
    struct ordered_set paused; /* PAUSED, by the end of the pause */
    struct ordered_set deadlines; /* all of them */
    struct request_ids sent;      /* SENT, by their request's id */
    size_t sent_slow_count;
    size_t leader_count; /* of all, those that want the leader */
    uint64_t number;     /* of the last one */
};

void open_calls_init(struct open_calls *open);
void open_calls_release(struct open_calls *open); /* requires: none is open */
void open_calls_drop(struct open_calls *open);    /* forgets those that are open */

static inline size_t open_calls_count(const struct open_calls *open)
{
    return open->deadlines.count;
}

/* Puts @call at the end of the line. False: no memory; it is not open. */
bool open_calls_add(struct open_calls *open, struct call *call);

/* Takes @call out, wherever it stands; it is NEW. */
void open_calls_remove(struct open_calls *open, struct call *call);

/* The call to be sent next with @sent_max on their way at most; NULL: there is none, or no room.
 * Slow ones never take all places, so that a heartbeat gets through beside them. Those whose pause
 * is over have come back to the line. */
struct call *open_calls_next(struct open_calls *open, size_t sent_max, uint64_t now_ms);

/* @call, which is in line, is on its way, as the request call->request_id. False: no memory; it
 * stays in line. */
bool open_calls_send(struct open_calls *open, struct call *call);

/* The call whose request has that id; NULL: it is over, or came back. */
struct call *open_calls_find(const struct open_calls *open, uint64_t request_id);

/* @call, which is SENT, is to be sent again, not before @not_before_ms (0: it is not to pause). */
void open_calls_return(struct open_calls *open, struct call *call, uint64_t not_before_ms);

/* The same for all that are SENT and may have been done, as far as anybody can tell. */
void open_calls_return_all(struct open_calls *open);

/* Changes the deadline of @call, which is open. */
void open_calls_set_deadline(struct open_calls *open, struct call *call, uint64_t deadline_ms);

/* The one with the earliest deadline, if that has passed; else NULL. */
struct call *open_calls_overdue(const struct open_calls *open, uint64_t now_ms);

/* When the first deadline passes, and when the first pause is over; UINT64_MAX: never. */
uint64_t open_calls_deadline_ms(const struct open_calls *open);
uint64_t open_calls_pause_ms(const struct open_calls *open);

/* How much time the call has left that has the most; just @enough_ms if one has that or more. */
uint64_t open_calls_left_ms(const struct open_calls *open, uint64_t now_ms, uint64_t enough_ms);

#endif
