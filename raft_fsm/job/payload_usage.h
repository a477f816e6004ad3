/* payload_usage.h - Reference counts for payloads: how much space they take, and which completed jobs
 * can be evicted to free some.
 *
 * A rerun shares the payload of its original job. Only shared payloads have a record, so other jobs
 * pay no memory. All of this data is derived from the jobs. Not thread-safe. */
#ifndef KTH_RAFT_FSM_JOB_PAYLOAD_USAGE_H
#define KTH_RAFT_FSM_JOB_PAYLOAD_USAGE_H

#include "raft_fsm/base/containers/timer_heap.h"
#include "raft_fsm/job/job_table.h"

struct payload_usage {
    const struct job_table *jobs;
    uint64_t bytes;            /* The size of all payloads. */
    uint64_t referenced_bytes; /* The same, but a payload counts once for each of its jobs. */
    /* The completed jobs whose payload is not shared, linked through job_side.in_session. */
    struct slot_list completed;
    /* The first job of each shared payload whose jobs have all completed, by order stamp. */
    struct timer_heap completed_shared;
    struct cow own; /* Never frozen, because snapshots do not include the records. */
    struct pages shared;
    struct hash_index by_address;
};

void payload_usage_init(struct payload_usage *usage, const struct job_table *jobs);
void payload_usage_release(struct payload_usage *usage);

/* Returns the oldest job whose payload only completed jobs refer to, or SLOT_NONE. */
uint32_t payload_usage_oldest(const struct payload_usage *usage);

/* The following functions take the slot of a job for which job_is_stored() is true. */

/* Returns true if @job counts as completed. A classified job does not, because the heap of its class
 * decides when it is evicted. */
static inline bool payload_usage_lists(const struct job *job)
{
    return job->state == KTH_JOB_COMPLETED && job->kept.as == JOB_CLASS_NONE;
}

/* Counts a new job as not completed. */
void payload_usage_add(struct payload_usage *usage, uint32_t slot);

/* The slow path of payload_usage_complete(). Returns false if the job's payload is not shared. */
bool payload_usage_complete_shared(struct payload_usage *usage, uint32_t slot);

/* Counts the job as completed. */
static inline void payload_usage_complete(struct payload_usage *usage, uint32_t slot)
{
    if (usage->shared.used > 0 && payload_usage_complete_shared(usage, slot)) return;
    slot_list_append(&usage->completed, job_session_links(usage->jobs), slot);
}

/* Undoes payload_usage_complete(). */
void payload_usage_pin(struct payload_usage *usage, uint32_t slot);

/* Stops counting a job. Call before its record changes. */
void payload_usage_remove(struct payload_usage *usage, uint32_t slot);

/* Lets other jobs refer to the payload of a job that has been counted. */
void payload_usage_share(struct payload_usage *usage, uint32_t slot);

/* Does the same during a restore, if the job is a rerun. Call before any job is counted. */
void payload_usage_restore(struct payload_usage *usage, uint32_t slot);

#endif
