/* clocks.h - The two replicated clocks that the leader stamps on every log entry.
 *
 * wall_ms is the leader's wall clock, adjusted so that it never moves backward, even across
 * leaders. If an earlier entry has a time in the future, wall_ms keeps advancing from there,
 * slightly slower than real time, until real time catches up. Scheduled jobs therefore never stall.
 *
 * lease_ms advances only while there is a leader. A leader starts from the last value in the log,
 * and adds the monotonic time that has passed since it became ready. Leases therefore do not run
 * down during a failover or while the cluster is stopped. */
#ifndef KTH_NODE_REPLICA_TIME_CLOCKS_H
#define KTH_NODE_REPLICA_TIME_CLOCKS_H

#include <stdint.h>

struct clocks {
    uint64_t wall_floor_ms;  /* Lower bound for wall_ms. The bound advances with time. */
    uint64_t wall_mono_ms;   /* Monotonic time at which wall_floor_ms was set. */
    uint64_t lease_start_ms; /* Value of lease_ms when this leader became ready. */
    uint64_t mono_start_ms;  /* Monotonic time when this leader became ready. */
};

/* Starts the clocks once a new leader has applied its log. @wall_ms and @lease_ms come from the
 * last entry, and @mono_ms is the current monotonic time. */
void clocks_start(struct clocks *clocks, uint64_t wall_ms, uint64_t lease_ms, uint64_t mono_ms);

/* These return the clock values for a new entry. @now_ms is this node's wall time. */
uint64_t clocks_wall_ms(const struct clocks *clocks, uint64_t now_ms, uint64_t mono_ms);
uint64_t clocks_lease_ms(const struct clocks *clocks, uint64_t mono_ms);

/* Records that an entry was stamped with @wall_ms, so that no later entry gets an earlier time. */
void clocks_stamped(struct clocks *clocks, uint64_t wall_ms, uint64_t mono_ms);

#endif
