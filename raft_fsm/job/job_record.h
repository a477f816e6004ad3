/* job_record.h - a job as the state machine keeps it: one record of fixed size and four blobs.
 *
 * The record holds what is true and nothing derived; links and heap places lie beside it (job_side
 * in job_table.h). A record is changed through pages_edit() only.
 *
 * Threads: the owner changes; a snapshot writer reads frozen records and their blobs. */
#ifndef KTH_RAFT_FSM_JOB_JOB_RECORD_H
#define KTH_RAFT_FSM_JOB_JOB_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/containers/blob.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/job.h"

/* A removed job whose id is still remembered (a tombstone): the record without its blobs, in no list
 * and no counter of jobs. Only in here and in snapshots; the outside sees "no such job". */
#define JOB_GONE 8u

#define JOB_FLAG_DUE            1u  /* retryable, and its time has come: it is claimable */
#define JOB_FLAG_CANCEL_REQUEST 2u  /* executing, and its worker is asked to stop */
#define JOB_FLAG_KEY            4u  /* it holds its unique key; in whatever state */
#define JOB_FLAG_WAITS          8u  /* scheduled, and not before other jobs are completed */
#define JOB_FLAG_MEMBER         16u /* its options name a batch; for as long as it has them */
#define JOB_FLAGS_KEPT          (JOB_FLAG_KEY | JOB_FLAG_MEMBER) /* whatever state it is in */

/* What ended the last lease: lets the same verb with the same token be repeated. Stored. */
enum job_end {
    JOB_END_NONE = 0, /* never claimed, or executing */
    JOB_END_COMPLETE = 1,
    JOB_END_FAIL = 2,
    JOB_END_SNOOZE = 3,
    JOB_END_RELEASE = 4,
    JOB_END_LOST = 5, /* the lease ran out, or its session ended */
    JOB_END_LAST = JOB_END_LOST,
};

#define JOB_WORDS 19u /* see word_hash.h */

struct job {
    struct kth_id id;
    uint64_t seq;          /* place in the order of enqueues, from 1 */
    uint64_t order;        /* stamp of its entry into the list that it is in; unique, rising */
    uint64_t content_hash; /* of what was enqueued: tells a repeated enqueue from another one */
    uint64_t payload_hash; /* of the payload's bytes */
    uint64_t inserted_ms;
    uint64_t scheduled_ms; /* when it was asked to become available; 0: at once */
    uint64_t available_ms; /* when it became or becomes claimable; gone: when it was removed */
    uint64_t started_ms;   /* of the last claim; 0: never claimed */
    uint64_t finished_ms;  /* completed, cancelled or discarded; 0 before */
    uint64_t token;        /* of the current or last lease; 0: never claimed */
    union {
        uint64_t deadline_ms; /* executing: on the lease clock; else 0 */
        /* JOB_FLAG_WAITS: bit i is the i-th of the jobs that its options name and that keep it waiting */
        uint64_t waits_for;
    };
    uint64_t claim_no; /* executing: the claim that took it; else 0 */
    uint64_t session;  /* executing: number of the holder; else 0 */
    uint32_t queue;    /* slot of its queue, which is the queue's number as well */
    uint32_t lease_ms;
    uint32_t held_lease_ms; /* executing: length of the current lease, renewed by a heartbeat */
    uint32_t attempts;
    uint32_t errors_dropped;
    uint32_t history_total; /* events after the enqueue, also those no longer kept; saturates */
    uint16_t priority;
    uint16_t max_attempts;
    uint8_t state; /* enum kth_job_state, JOB_GONE, or 0: the slot is not in use */
    uint8_t flags;
    uint8_t end; /* enum job_end */
    uint8_t error_count;

    struct blob *payload; /* struct job_payload as bytes, see job_record.c; NULL: gone */
    struct blob *history; /* struct job_history; NULL: nothing happened since the enqueue */
    struct blob *errors;  /* error_count entries; NULL: none. Sealed, like the result */
    struct blob *result;  /* completed: NULL if none; executing: {u8 percent, note}, or NULL */
};

_Static_assert(offsetof(struct job, payload) == JOB_WORDS * 8, "a new field goes to the end");
_Static_assert(sizeof(struct job) <= 3 * 64, "a record stays within three lines of the cache");
#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
#error "the words of a record are hashed as they lie in memory: little-endian machines only"
#endif

static inline bool job_is_finished(const struct job *job)
{
    return job->state == KTH_JOB_COMPLETED || job->state == KTH_JOB_CANCELLED ||
           job->state == KTH_JOB_DISCARDED;
}

static inline bool job_is_claimable(const struct job *job)
{
    return job->state == KTH_JOB_AVAILABLE ||
           (job->state == KTH_JOB_RETRYABLE && (job->flags & JOB_FLAG_DUE) != 0);
}

/* What was enqueued and never changes. */
struct job_payload {
    struct slice worker;
    struct slice options; /* see command/job_options.h */
    struct slice args;
    uint32_t args_raw; /* 0: args are as they are; else one LZ4 block of so many bytes */
};

#define JOB_PAYLOAD_HEAD_MAX 8u /* sizes in front of its bytes */
#define JOB_PAYLOAD_MAX \
    (JOB_PAYLOAD_HEAD_MAX + KTH_WORKER_NAME_MAX + KTH_OPTIONS_MAX + KTH_ARGS_MAX)

/* Gives a new job its payload. Requires: it has none, and the sizes are in their limits. */
void job_set_payload(struct job *job, const struct cow *cow, const struct job_payload *payload);

/* Bytes that it takes. */
size_t job_payload_size(const struct job_payload *payload);

/* Takes the bytes of a payload apart. False: they are none. */
bool job_payload_read(struct slice bytes, struct job_payload *payload_out);

/* All empty for a job that is gone. */
struct job_payload job_payload(const struct job *job);

/* The hash of a payload's bytes. */
uint64_t job_payload_hash(struct slice payload);

struct slice job_worker(const struct job *job);

/* Replaces the result, or the progress of an executing job; empty: none. */
void job_set_result(struct job *job, struct cow *cow, struct slice result);

/* True if @bytes can be an executing job's progress: {u8 percent, note}. */
bool job_progress_is_valid(struct slice bytes);

/* Frees all blobs. */
void job_free_blobs(struct job *job, struct cow *cow);

/* A hash of all that is true about the job, contents of the blobs included. */
uint64_t job_hash(const struct job *job);

/* What is wrong with the fields of a job by themselves (state against times, flags, bounds), as fixed
 * text; NULL: nothing. Blobs are looked at for presence only. */
const char *job_invalid_reason(const struct job *job);

/* The record, its links, heap place and index entries. */
#define JOB_FIXED_COST 256u

/* For each job that it waits for: see chain_table.h. */
#define JOB_WAITS_COST 128u

/* Its history: release 0.1.0 kept a sum, and room for a multiple of 4 events of 24 bytes. */
static inline uint64_t job_history_cost(const struct job *job)
{
    if (job->history == NULL) return 0;
    uint32_t count = job->history_total < KTH_HISTORY_MAX ? job->history_total : KTH_HISTORY_MAX;
    return 16 + 8 + (count + 3) / 4 * 4 * 24;
}

/* What the job counts for in the size of the state. */
static inline uint64_t job_cost(const struct job *job)
{
    uint64_t cost = JOB_FIXED_COST + blob_cost(job->payload) + job_history_cost(job) +
                    blob_cost(job->errors) + blob_cost(job->result);
    uint64_t waits = (job->flags & JOB_FLAG_WAITS) == 0 ? 0 : job->waits_for;
    for (; waits != 0; waits &= waits - 1) {
        cost += JOB_WAITS_COST;
    }
    return cost;
}

#endif
