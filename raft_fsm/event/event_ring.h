/* event_ring.h - A ring buffer of the most recent job events, identical on every node.
 *
 * Event n is stored in slot (n - 1) modulo the ring's length, so the ring needs no index. */
#ifndef KTH_RAFT_FSM_EVENT_EVENT_RING_H
#define KTH_RAFT_FSM_EVENT_EVENT_RING_H

#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/word_hash.h"

/* The number of 8-byte words of struct event that release 0.1.0 hashed. See base/word_hash.h. */
#define EVENT_WORDS 5u

struct event {
    uint64_t seq; /* Starts at 1. 0 marks an unused slot. */
    uint64_t at_ms;
    struct kth_id job;
    /* The queue's slot. Before level 3, a new queue may reuse the slot of a deleted queue. */
    uint32_t queue;
    uint8_t event; /* enum kth_job_event */
    uint8_t from;
    uint8_t to;
    uint8_t zero;
};

static_assert(OFFSET_AFTER(struct event, zero) == EVENT_WORDS * 8,
              "new fields must be added at the end");

struct event_ring {
    struct pages records; /* struct event */
    uint32_t length;
    uint64_t last;      /* The newest event's seq. */
    uint32_t last_slot; /* The newest event's slot, cached to avoid a division per transition. */
};

void event_ring_init(struct event_ring *ring, struct cow *cow, uint32_t length);
void event_ring_release(struct event_ring *ring);

static inline uint32_t event_ring_slot(uint32_t length, uint64_t seq)
{
    return (uint32_t)((seq - 1) % length);
}

/* Returns the seq of the oldest retained event, given the newest seq @last. Returns 1 if the ring
 * is empty. */
static inline uint64_t event_ring_oldest(const struct event_ring *ring, uint64_t last)
{
    return last < ring->length ? 1 : last - ring->length + 1;
}

/* Returns event @seq, which must still be in the ring. */
static inline const struct event *event_ring_at(const struct event_ring *ring, uint64_t seq)
{
    return pages_at(&ring->records, event_ring_slot(ring->length, seq));
}

/* Appends @event, which must be the next in sequence. If the ring is full, overwrites the oldest
 * event and sets *@queue_out to that event's queue. Returns the amount to add to the digest's sum
 * of record hashes: the new event's hash minus the hash of any overwritten event, modulo 2^64. */
uint64_t event_ring_put(struct event_ring *ring, const struct event *event, uint32_t *queue_out);

uint64_t event_hash(const struct event *event);

/* Validates the event on its own. Returns a static description of the first problem, or NULL. */
const char *event_invalid_reason(const struct event *event);

#endif
