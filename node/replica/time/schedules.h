/* schedules.h - Fires due schedules on the leader. */
#ifndef KTH_NODE_REPLICA_TIME_SCHEDULES_H
#define KTH_NODE_REPLICA_TIME_SCHEDULES_H

#include <stdint.h>

struct replica;

/* Backoff timers for the commands that the leader proposes itself: ticks and schedule firings. */
struct leader_timers {
    uint64_t retry_ms; /* Propose nothing before this time, because libraft rejected an entry. */
    uint64_t log_ms;   /* Earliest time to log again that schedules are waiting for capacity. */
    uint64_t fires_ms; /* Fire no schedule before this time, because capacity ran out. */
    uint64_t deferred; /* Number of times that a schedule could not be planned. */
    uint64_t deferred_log_ms;
};

/* Returns the milliseconds until a schedule is due, or UINT64_MAX if no timer is needed. */
uint64_t schedules_wait_ms(const struct replica *r, uint64_t wall_ms);
void schedules_fire(struct replica *r, uint64_t wall_ms);

#endif
