/* push_breaker.h - A circuit breaker that probes with pings instead of jobs.
 *
 * The breaker decides how many slots may claim jobs, and when the next ping is due. It has no clock,
 * lock or I/O; push_monitor.h adds those. */
#ifndef KTH_CLIENT_CLI_PUSH_PUSH_BREAKER_H
#define KTH_CLIENT_CLI_PUSH_PUSH_BREAKER_H

#include "client/cli/push/push_response.h"
#include "raft_fsm/base/job_id.h"

#define PUSH_PING_MS          30000u /* The timeout of a ping. */
#define PUSH_EXCUSED_JOBS_MAX 4096u

struct push_excused_job {
    struct kth_id id;
    uint32_t excuses;
    uint64_t kept_until_ms;
};

/* Set `slots_max`, and zero the other fields. */
struct push_breaker {
    uint32_t slots_max;
    uint32_t slots; /* 0 while the endpoint is down, and before the first ping has succeeded. */
    uint32_t deliveries;     /* Jobs that await their response. */
    uint64_t answered_at_ms; /* When a job last got a response. */
    uint64_t growth_due_ms;
    uint64_t failures; /* How often the endpoint was found to be down. */
    /* Pings are numbered from 1. */
    uint64_t ping_begun;
    uint64_t ping_wanted;
    uint64_t ping_passed;
    uint64_t ping_begun_at_ms;
    uint64_t ping_due_ms;
    uint32_t pause_ms;
    uint64_t excused_count;
    struct push_excused_job excused[PUSH_EXCUSED_JOBS_MAX]; /* A ring of the latest jobs. */
};

/* Records the end of a delivery that the caller has added to `deliveries`. */
void push_breaker_delivered(struct push_breaker *breaker, const struct push_response *response,
                            uint64_t now_ms);

/* Adds a slot each second after a recovery, so that one long job cannot block the other slots. */
void push_breaker_tick(struct push_breaker *breaker, uint64_t now_ms);

/* Requests a ping that begins after this call, and returns its number. */
uint64_t push_breaker_want_ping(struct push_breaker *breaker);

/* Begins a ping and returns true if one is due. */
bool push_breaker_begin_ping(struct push_breaker *breaker, uint64_t now_ms);

/* Returns true if the current ping has timed out. A busy endpoint queues the ping, so the timeout
 * waits for outstanding deliveries, and restarts with each response. */
bool push_breaker_ping_expired(const struct push_breaker *breaker, uint64_t now_ms);

/* Records the response to the current ping. @random provides the jitter. */
void push_breaker_end_ping(struct push_breaker *breaker, const struct push_response *response,
                           uint64_t now_ms, uint32_t random);

/* Returns the record of job @id, or NULL if the job has not been excused. */
struct push_excused_job *push_breaker_find_excused(struct push_breaker *breaker,
                                                   const struct kth_id *id);

/* Lets a failure of job @id go uncounted, and returns the job's delay in milliseconds. Returns 0 after
 * five excuses, because the job itself may be what crashes the endpoint. The jitter from @random
 * separates such a job from its neighbors. While all records are under an hour old, a job without a
 * record always gets a delay of about a minute. */
uint32_t push_breaker_excuse(struct push_breaker *breaker, const struct kth_id *id, uint64_t now_ms,
                             uint32_t random);

#endif
