/* clocks.h - the two replicated clocks as the leader stamps them on entries.
 *
 * wall_ms is the leader's wall clock, held so that it never goes back, whoever led before. While a clock
 * that was ahead once holds it above the leader's, it runs on, a little slower than time, so that nothing
 * stands still and real time catches up. lease_ms
 * runs only while a leader runs: the last value in the log plus the monotonic time since this leader
 * became ready, so that a fail-over or a stopped cluster uses up nobody's lease. */
#ifndef KTH_NODE_REPLICA_TIME_CLOCKS_H
#define KTH_NODE_REPLICA_TIME_CLOCKS_H

#include <stdint.h>

struct clocks {
    uint64_t wall_floor_ms;  /* wall_ms is never below it, nor below what it has grown to since */
    uint64_t wall_mono_ms;   /* the monotonic time then */
    uint64_t lease_start_ms; /* lease_ms when this leader became ready */
    uint64_t mono_start_ms;  /* and the monotonic time then */
};

/* This node became leader and has applied its log, whose last entry has the clocks @wall_ms and
 * @lease_ms; its own monotonic clock says @mono_ms. */
void clocks_start(struct clocks *clocks, uint64_t wall_ms, uint64_t lease_ms, uint64_t mono_ms);

/* What an entry gets now. @majority_clock_now_ms: this node's wall clock. */
uint64_t clocks_wall_ms(const struct clocks *clocks, uint64_t majority_clock_now_ms,
                        uint64_t mono_ms);
uint64_t clocks_lease_ms(const struct clocks *clocks, uint64_t mono_ms);

/* An entry was stamped with @wall_ms: later ones get no less. */
void clocks_stamped(struct clocks *clocks, uint64_t wall_ms, uint64_t mono_ms);

#endif
