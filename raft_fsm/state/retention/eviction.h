/* eviction.h - The eviction policy: which record goes first when a limit comes near, and when. */
#ifndef KTH_RAFT_FSM_STATE_RETENTION_EVICTION_H
#define KTH_RAFT_FSM_STATE_RETENTION_EVICTION_H

#include "raft_fsm/state/state.h"

struct eviction {
    uint64_t due_ms; /* UINT64_MAX if there is enough capacity or nothing to evict. */
    uint32_t slot;   /* A batch for TIER_BATCHES, and otherwise a job. */
    enum tier tier;  /* A job stays if it turns out to be of a later tier. */
    bool only_classifies;
};

/* Returns the usage above which a configured @limit evicts more than history. */
static inline uint64_t eviction_target(uint64_t limit)
{
    return limit / 2 + limit / 4;
}

/* Returns the usage of @measure. Tombstones do not count as jobs here, because evicting jobs would
 * only create more tombstones. */
static inline uint64_t eviction_used(const struct fsm *fsm, enum usage_measure measure)
{
    if (measure == USAGE_JOBS) return fsm->jobs.records.used - fsm->jobs_gone;
    return measure == USAGE_STATE_BYTES ? fsm->state_bytes : fsm_payload_bytes(fsm);
}

/* Returns the eviction that a tick performs next. */
struct eviction eviction_next(const struct fsm *fsm);

/* Eviction for a new job starts this far below jobs_max, because that limit cannot be exceeded. */
static inline bool eviction_lacks_slots(const struct fsm *fsm)
{
    uint32_t limit = fsm->options.jobs_max;
    return (uint64_t)fsm->jobs.records.used + fsm->reserved >= limit - limit / 16;
}

static inline bool eviction_lacks_memory(const struct fsm *fsm, size_t size)
{
    return fsm->state_bytes + size > fsm_state_max(fsm);
}

static inline bool eviction_lacks_payload_space(const struct fsm *fsm, size_t size)
{
    uint64_t limit = fsm->core.payload_max_bytes;
    return size >= PAYLOAD_BYTES_MIN && limit != 0 && fsm_payload_bytes(fsm) + size > limit;
}

/* Returns the next eviction that cannot wait for a tick, because a record of @size bytes is about to
 * be added. */
struct eviction eviction_urgent(const struct fsm *fsm, size_t size);

/* Returns the size of @measure above which a disk of this @capacity evicts, if @used is in use. */
uint64_t eviction_disk_target(const struct fsm *fsm, enum usage_measure measure, uint64_t capacity,
                              uint64_t used);

/* Returns the batch to evict if a request would otherwise be rejected. */
struct eviction eviction_last_batch(const struct fsm *fsm);

/* Returns the eviction of the oldest batch with BATCH_HAS_WORK. */
struct eviction eviction_failed_batch(const struct fsm *fsm);

#endif
