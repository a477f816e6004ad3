/* push_breaker.h - A circuit breaker that probes with pings instead of jobs.
 *
 * The breaker decides how many slots may claim jobs, and when the next ping is due. It has no clock,
 * lock or I/O; push_monitor.h adds those. */
#ifndef KTH_CLIENT_CLI_PUSH_PUSH_BREAKER_H
#define KTH_CLIENT_CLI_PUSH_PUSH_BREAKER_H

#include "client/cli/push/push_response.h"
#include "raft_fsm/base/job_id.h"

#define PUSH_PING_MS     30000u /* The timeout of a ping. */
#define PUSH_EXCUSES_MAX 4096u

/* Set `slots_max`, and zero the other fields. */
struct push_breaker {
    uint32_t slots_max;
    uint32_t slots; /* 0 while the endpoint is down, and before the first ping has succeeded. */
    uint32_t deliveries;      /* Jobs that await their response. */
    uint64_t delivered_at_ms; /* When the last delivery ended. */
    uint64_t failures;        /* How often the endpoint was found to be down. */
    /* Pings are numbered from 1. */
    uint64_t ping_begun;
    uint64_t ping_wanted;
    uint64_t ping_passed;
    uint64_t ping_begun_at_ms;
    uint64_t ping_due_ms;
    uint32_t pause_ms;
    uint64_t excuse_count;
    struct kth_id excused[PUSH_EXCUSES_MAX]; /* A ring of the latest ids. */
};

/* Records the end of a delivery that the caller has added to `deliveries`. */
void push_breaker_delivered(struct push_breaker *breaker, const struct push_response *response,
                            uint64_t now_ms);

/* Requests a ping that begins after this call, and returns its number. */
uint64_t push_breaker_want_ping(struct push_breaker *breaker);

/* Begins a ping and returns true if one is due. */
bool push_breaker_begin_ping(struct push_breaker *breaker, uint64_t now_ms);

/* Returns true if the current ping has timed out. Only the time without any delivery counts, because
 * a busy endpoint queues the ping. */
bool push_breaker_ping_expired(const struct push_breaker *breaker, uint64_t now_ms);

/* Records the response to the current ping. @random provides the jitter. */
void push_breaker_end_ping(struct push_breaker *breaker, const struct push_response *response,
                           uint64_t now_ms, uint32_t random);

/* Returns true if a failure of job @id may go uncounted. Each job is excused only once, because the
 * job itself may be what crashes the endpoint. */
bool push_breaker_excuse(struct push_breaker *breaker, const struct kth_id *id);

#endif
