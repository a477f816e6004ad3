/* majority_clock.h - what time it is. A clock may be wrong, or jump; a leader whose clock was an hour ahead for a moment would run all
 * jobs of the next hour at once.
 *
 * So a node goes by its own clock as long as those of a majority agree with it, and by the majority's if they agree
 * with each other alone. Where there is none to ask, a jump of the own clock counts once it has lasted a minute.
 * The others' clocks come with their hellos, and are kept as what they are ahead of this node's monotonic one. Pure. */
#ifndef KTH_NODE_REPLICA_TIME_MAJORITY_CLOCK_H
#define KTH_NODE_REPLICA_TIME_MAJORITY_CLOCK_H

#include <stdint.h>

#define CLOCK_SKEW_MS_MAX    5000u   /* clocks that are closer agree */
#define CLOCK_JUMP_ACCEPT_MS 60000u  /* after so long a jump was none */
#define CLOCK_BROADCAST_MS   30000u  /* nodes tell each other their clocks so often */
#define CLOCK_SAMPLE_TTL_MS  600000u /* how long that is believed */
#define CLOCK_SAMPLES_MAX    16u     /* clocks, as REPLICA_MEMBERS_MAX */

struct majority_clock {
    int64_t shown_ms;       /* what this node's clock is ahead of its monotonic one */
    int64_t steady_ms;      /* the same, without its jumps */
    int64_t jump_ms;        /* where it has jumped to */
    uint64_t jump_since_ms; /* 0: it has not */
};

void majority_clock_init(struct majority_clock *wall, uint64_t wall_ms, uint64_t mono_ms);

/* What both clocks show now. */
void majority_clock_update(struct majority_clock *wall, uint64_t wall_ms, uint64_t mono_ms);

/* @ahead_ms: the clocks of @count < CLOCK_SAMPLES_MAX other members, against our monotonic one; @members: all there are,
 * with this node. */
uint64_t majority_clock_now_ms(const struct majority_clock *wall, const int64_t *ahead_ms,
                               uint32_t count, uint32_t members, uint64_t mono_ms);

#endif
