/* majority_clock.h - A wall clock that is protected against skew and sudden jumps.
 *
 * The leader's wall clock decides when scheduled jobs run. If that clock were an hour fast, even
 * briefly, the cluster would start the next hour's jobs at once. To prevent this, each node
 * compares its own clock with the clocks of the other voters:
 *
 * - If the local clock agrees with a majority, the node uses the local clock.
 * - If a majority agrees but the local clock does not, the node uses the majority's median.
 * - If no majority agrees, as in a one-node cluster, the node uses the local clock but ignores a
 *   jump until the jump has lasted CLOCK_JUMP_ACCEPT_MS.
 *
 * Every clock is stored as an offset: its reading minus this node's monotonic clock. An offset
 * stays constant as time passes, so samples taken at different moments can be compared.
 *
 * This module does no I/O and reads no clock itself. hello.c collects the peers' samples. */
#ifndef KTH_NODE_REPLICA_TIME_MAJORITY_CLOCK_H
#define KTH_NODE_REPLICA_TIME_MAJORITY_CLOCK_H

#include <stdint.h>

#define CLOCK_SKEW_MS_MAX    5000u   /* Two clocks agree if they differ by at most this. */
#define CLOCK_JUMP_ACCEPT_MS 60000u  /* A jump that lasts this long is accepted. */
#define CLOCK_BROADCAST_MS   30000u  /* How often a node sends its time to its peers. */
#define CLOCK_SAMPLE_TTL_MS  600000u /* How long a peer's sample stays valid. */
#define CLOCK_SAMPLES_MAX    16u     /* One sample per member; equals REPLICA_MEMBERS_MAX. */

struct majority_clock {
    int64_t local_offset_ms;  /* Latest offset of the local wall clock. */
    int64_t steady_offset_ms; /* Latest accepted offset; excludes a pending jump. */
    int64_t jump_offset_ms;   /* Offset after the pending jump. */
    uint64_t jump_since_ms;   /* Monotonic time of the pending jump, or 0 if there is none. */
};

/* Initializes @clock from the current wall and monotonic times. The first reading is trusted. */
void majority_clock_init(struct majority_clock *clock, uint64_t wall_ms, uint64_t mono_ms);

/* Records a new reading of the local clocks. Call this before majority_clock_now_ms() whenever
 * the time has advanced. */
void majority_clock_update(struct majority_clock *clock, uint64_t wall_ms, uint64_t mono_ms);

/* Returns the wall time that this node should use, in milliseconds since the Unix epoch.
 *
 * @peer_offsets_ms holds the offsets of @peer_count other voters. @peer_count must be less than
 * CLOCK_SAMPLES_MAX. @voter_count is the number of voters in the cluster, including those without
 * a sample, and determines the size of a majority.
 *
 * The result can move backwards. clocks.h keeps the time in the Raft log from doing so. */
uint64_t majority_clock_now_ms(const struct majority_clock *clock, const int64_t *peer_offsets_ms,
                               uint32_t peer_count, uint32_t voter_count, uint64_t mono_ms);

#endif
