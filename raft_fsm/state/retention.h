/* retention.h - Decides when finished jobs are removed.
 *
 * Each queue sets a retention time and a maximum count for each of the three finished states. In
 * addition, the oldest completed jobs are evicted early while the state uses more than half of its
 * capacity, so that old jobs do not block new enqueues. A job is evicted no sooner than one minute
 * after it completed, which lets a waiting client read the result. Above three quarters of the
 * capacity, that delay drops to one second.
 *
 * The payloads have a separate capacity with the same thresholds, which evicts only jobs whose
 * payload can be freed. Each capacity is the configured limit, or less if the disks hold less.
 * Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_RETENTION_H
#define KTH_RAFT_FSM_STATE_RETENTION_H

#include "raft_fsm/state/state.h"

/* Returns when the queue's next finished job is due for removal, and sets *@state_out to that job's
 * state. Returns UINT64_MAX if the queue has no finished jobs. */
uint64_t retention_due(const struct fsm *fsm, uint32_t slot, uint8_t *state_out);

/* Returns when the queue's oldest completed job finished, or UINT64_MAX if there is none. */
uint64_t retention_oldest_completed(const struct fsm *fsm, uint32_t slot);

/* Updates the queue's retention and eviction timers after its finished jobs or settings changed. */
void retention_changed(struct fsm *fsm, uint32_t slot);

/* Returns true if the state or the payloads use more than three quarters of their capacity. */
bool retention_capacity_is_low(const struct fsm *fsm);

struct eviction {
    uint64_t due_ms; /* UINT64_MAX if there is enough capacity or nothing to evict. */
    uint32_t slot;
};

/* Returns the completed job to evict next, and when. */
struct eviction retention_next_eviction(const struct fsm *fsm);

#endif
