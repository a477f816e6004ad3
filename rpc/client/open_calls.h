/* open_calls.h - Tracks unfinished calls and their deadlines. Each call is queued for sending,
 * paused for a backoff, or in flight.
 *
 * Operations on one call take constant or logarithmic time. The send queue keeps submission order,
 * even for retried calls. A "slow" call is a long poll, whose response may wait for an event.
 *
 * Does no I/O and reads no clock. Not thread-safe. */
#ifndef KTH_RPC_CLIENT_OPEN_CALLS_H
#define KTH_RPC_CLIENT_OPEN_CALLS_H

#include "rpc/client/call.h"
#include "rpc/client/containers/request_ids.h"

struct open_calls {
    struct ordered_set queued;      /* Queued calls, in submission order. */
    struct ordered_set queued_slow; /* Queued long polls, in submission order. */
    struct ordered_set paused;      /* Paused calls, by the end of their backoff. */
    struct ordered_set deadlines;   /* All calls, by deadline. */
    struct request_ids sent;        /* Calls in flight, by request id. */
    size_t sent_slow_count;
    size_t leader_count; /* Number of calls that need the leader. */
    uint64_t number;     /* Number of the most recently added call. */
};

void open_calls_init(struct open_calls *open);
void open_calls_release(struct open_calls *open); /* No call may be open. */
void open_calls_drop(struct open_calls *open);    /* Forgets any open calls. */

static inline size_t open_calls_count(const struct open_calls *open)
{
    return open->deadlines.count;
}

/* Appends @call to the send queue. Returns false if memory runs out, leaving the call unopened. */
bool open_calls_add(struct open_calls *open, struct call *call);

/* Removes @call, whichever open state it is in. The call becomes NEW. */
void open_calls_remove(struct open_calls *open, struct call *call);

/* Requeues calls whose backoff has ended, then returns the next call to send. Returns NULL if no
 * call is queued or @sent_max calls are in flight. Long polls never use all @sent_max slots, so a
 * heartbeat can always be sent. */
struct call *open_calls_next(struct open_calls *open, size_t sent_max, uint64_t now_ms);

/* Marks the queued @call as in flight and assigns call->request_id. Returns false if memory runs
 * out, leaving the call queued. */
bool open_calls_send(struct open_calls *open, struct call *call);

/* Returns the call in flight with @request_id, or NULL if it has finished or was requeued. */
struct call *open_calls_find(const struct open_calls *open, uint64_t request_id);

/* Requeues the open @call, to be sent at or after @not_before_ms. 0 means no backoff. */
void open_calls_return(struct open_calls *open, struct call *call, uint64_t not_before_ms);

/* Requeues all calls in flight and records that they may have taken effect. */
void open_calls_return_all(struct open_calls *open);

/* Changes the deadline of the open @call. */
void open_calls_set_deadline(struct open_calls *open, struct call *call, uint64_t deadline_ms);

/* Returns the call with the earliest deadline if that deadline has passed, or else NULL. */
struct call *open_calls_overdue(const struct open_calls *open, uint64_t now_ms);

/* Return the earliest deadline and the earliest end of a backoff, or UINT64_MAX if there is
 * none. */
uint64_t open_calls_deadline_ms(const struct open_calls *open);
uint64_t open_calls_pause_ms(const struct open_calls *open);

/* Returns the time left until the latest deadline, capped at @enough_ms. */
uint64_t open_calls_left_ms(const struct open_calls *open, uint64_t now_ms, uint64_t enough_ms);

#endif
