/* disk_health.h - Detects a disk that hangs, and makes a leader with such a disk step down.
 *
 * A disk that hangs returns no error, so the node measures how long it has been waiting for a log
 * write, for a write of the term and vote, for a new log segment, and for a write or read of payloads.
 * It counts upkeep ticks instead of reading the clock, so that a paused process does not blame its disk.
 *
 * A leader steps down only if a majority can continue without it. If all disks stall together, the
 * leader therefore stays. Stepping down keeps the term, so it needs no write. */
#ifndef KTH_NODE_REPLICA_FAILOVER_DISK_HEALTH_H
#define KTH_NODE_REPLICA_FAILOVER_DISK_HEALTH_H

#include <stdint.h>

/* A follower sets this bit in the features field of its AppendEntries responses while it has been
 * waiting for its disk for an election timeout. */
#define DISK_HEALTH_SLOW_BIT 0x80u

struct replica;

/* A log entry that is not on the local disk yet. */
struct awaited_entry {
    uint64_t index;
    uint64_t age_ms;
};

/* Pool work that makes many disk calls. Such work hangs only if none of its calls finishes. */
struct awaited_work {
    _Atomic bool has_advanced; /* Set when the work starts, and after each disk call. */
    uint64_t idle_ms;          /* Time since the work last advanced. */
};

struct disk_health {
    struct awaited_entry written;   /* An entry that was handed to the disk. */
    struct awaited_entry committed; /* Leader only: an entry that the followers have committed. */
    uint64_t term_ms;               /* Age of the unfinished write of the term and vote. */
    uint64_t segment_ms;            /* Age of the unfinished creation of the next segment. */
    uint64_t starved_ms;            /* How long entries have been waiting for that segment. */
    uint64_t payload_ms;   /* How long entries or responses have been waiting for a payload file. */
    uint64_t tail_full_ms; /* How long applying has been paused because the disk is full. */
    /* Leader only: how long it has waited for a segment or payload while the followers were healthy. */
    uint64_t outpaced_ms;
    /* If not 0, this leader accepts no more commands, and steps down by this time. */
    uint64_t resign_ms;
    bool starved; /* An entry did not fit in the log. Set by the code that appends entries. */
    bool stalled;
};

void disk_health_tick(struct replica *r); /* Call every UPKEEP_MS. */
void disk_health_run(struct replica *r);  /* Call at the end of each event-loop iteration. */

/* Returns the age of the oldest unfinished disk operation, in steps of UPKEEP_MS. */
uint64_t disk_health_wait_ms(const struct replica *r);

#endif
