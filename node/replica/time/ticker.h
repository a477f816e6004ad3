/* ticker.h - when the leader proposes a tick: only if the state machine has due work.
 *
 * An idle cluster therefore writes nothing. Pure. */
#ifndef KTH_NODE_REPLICA_TIME_TICKER_H
#define KTH_NODE_REPLICA_TIME_TICKER_H

#include <stdint.h>

/* Both clocks: now as the leader would stamp them, and when work is due (UINT64_MAX: never). */
struct ticker_clocks {
    uint64_t wall_ms;
    uint64_t lease_ms;
    uint64_t due_wall_ms;
    uint64_t due_lease_ms;
};

/* Milliseconds until a tick is to be proposed; UINT64_MAX: not before something else happens. */
uint64_t ticker_wait_ms(const struct ticker_clocks *clocks);

#endif
