/* schedules.h - what the leader proposes for schedules that are due. */
#ifndef KTH_NODE_REPLICA_TIME_SCHEDULES_H
#define KTH_NODE_REPLICA_TIME_SCHEDULES_H

#include <stdint.h>

struct replica;

/* What a leader proposes by itself: ticks, and the jobs of schedules. */
struct leader_timers {
    uint64_t again_ms; /* not before: the core has refused an entry */
    uint64_t note_ms;  /* not before it is said again that schedules wait for room */
    uint64_t fires_ms; /* no schedule fires before: the next one had no room */
    uint64_t deferred; /* times at which a schedule could not be planned */
    uint64_t deferred_note_ms;
};

uint64_t schedules_wait_ms(const struct replica *r, uint64_t wall_ms); /* UINT64_MAX: no need to */
void schedules_fire(struct replica *r, uint64_t wall_ms);

#endif
