/* event_ring.h - the last events of all jobs: a ring of bounded length, the same on each node.
 *
 * Event n lies in slot (n - 1) modulo the length, so that neither order nor place needs an index. */
#ifndef KTH_RAFT_FSM_EVENT_EVENT_RING_H
#define KTH_RAFT_FSM_EVENT_EVENT_RING_H

#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/word_hash.h"

#define EVENT_WORDS 5u /* see base/word_hash.h */

struct event {
    uint64_t seq; /* from 1; 0: the slot is not in use */
    uint64_t at_ms;
    struct kth_id job;
    uint32_t queue; /* slot; before level 3 a queue made after its deletion may have it, too */
    uint8_t event;  /* enum kth_job_event */
    uint8_t from;
    uint8_t to;
    uint8_t zero;
};

_Static_assert(OFFSET_AFTER(struct event, zero) == EVENT_WORDS * 8, "a new field goes to the end");

struct event_ring {
    struct pages records; /* struct event */
    uint32_t length;
    uint64_t last;      /* the newest... */
    uint32_t last_slot; /* ...lies here: a division is dear where each move of a job pays for it */
};

void event_ring_init(struct event_ring *ring, struct cow *cow, uint32_t length);
void event_ring_release(struct event_ring *ring);

static inline uint32_t event_ring_slot(uint32_t length, uint64_t seq)
{
    return (uint32_t)((seq - 1) % length);
}

/* The seq of the oldest event that is kept if @last is that of the newest; 1 if there was none. */
static inline uint64_t event_ring_oldest(const struct event_ring *ring, uint64_t last)
{
    return last < ring->length ? 1 : last - ring->length + 1;
}

/* Event @seq, which is kept. */
static inline const struct event *event_ring_at(const struct event_ring *ring, uint64_t seq)
{
    return pages_at(&ring->records, event_ring_slot(ring->length, seq));
}

/* Puts @event, the one after the newest, in the place of the oldest if the ring is full; then
 * *@queue_out is the queue of that. Returns what the sum of all hashes grows by (wrapping). */
uint64_t event_ring_put(struct event_ring *ring, const struct event *event, uint32_t *queue_out);

uint64_t event_hash(const struct event *event);

/* What cannot be in an event by itself, as fixed text; NULL: nothing. */
const char *event_invalid_reason(const struct event *event);

#endif
