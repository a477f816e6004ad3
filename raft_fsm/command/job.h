/* job.h - The job record, with its states and lifecycle events.
 *
 * Installed as <kathikon/job.h>. Times are milliseconds since the Unix epoch on the cluster's
 * replicated wall clock, and 0 means that the time is not set. Durations are in milliseconds.
 *
 * Strings and byte arrays are not NUL-terminated. They point into memory that belongs to the call
 * that returned the job, and are valid until that job is freed. */
#ifndef KTH_RAFT_FSM_COMMAND_JOB_H
#define KTH_RAFT_FSM_COMMAND_JOB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/status.h"

/* The job states. Each row gives the constant's suffix, its number and its lowercase name. The
 * numbers are stored and sent over the network, so they are never changed or reused. */
#define KTH_JOB_STATE_MAP(X)     \
    X(SCHEDULED, 1, "scheduled") \
    X(AVAILABLE, 2, "available") \
    X(EXECUTING, 3, "executing") \
    X(RETRYABLE, 4, "retryable") \
    X(COMPLETED, 5, "completed") \
    X(CANCELLED, 6, "cancelled") \
    X(DISCARDED, 7, "discarded")

enum kth_job_state {
#define KTH_ENUMERATOR(name, number, text) KTH_JOB_##name = number,
    KTH_JOB_STATE_MAP(KTH_ENUMERATOR)
#undef KTH_ENUMERATOR
};

#define KTH_JOB_STATE_COUNT 8 /* Size of an array indexed by state. Index 0 is unused. */

/* The events in a job's history. Each row gives the constant's suffix, its number and its lowercase
 * name. */
#define KTH_JOB_EVENT_MAP(X)                    \
    X(ENQUEUED, 1, "enqueued")                  \
    X(DUE, 2, "due")                            \
    X(CLAIMED, 3, "claimed")                    \
    X(COMPLETED, 4, "completed")                \
    X(FAILED, 5, "failed")                      \
    X(SNOOZED, 6, "snoozed")                    \
    X(RELEASED, 7, "released")                  \
    X(LEASE_EXPIRED, 8, "lease expired")        \
    X(SESSION_LOST, 9, "session lost")          \
    X(CANCEL_REQUESTED, 10, "cancel requested") \
    X(CANCELLED, 11, "cancelled")               \
    X(RETRIED, 12, "retried")                   \
    X(CHANGED, 13, "changed")                   \
    X(EXPIRED, 14, "expired")

enum kth_job_event {
#define KTH_ENUMERATOR(name, number, text) KTH_EVENT_##name = number,
    KTH_JOB_EVENT_MAP(KTH_ENUMERATOR)
#undef KTH_ENUMERATOR
};

/* Returns the name of a job state or event, such as "available" or "claimed". Returns "unknown" for
 * an unrecognized number. The string is static and never NULL. */
const char *kth_job_state_text(int state);
const char *kth_job_event_text(int event);

/* Returns the job state named @text, or 0 if there is no such state. */
int kth_job_state_parse(const char *text);

/* A string or byte array. The data is not NUL-terminated. */
struct kth_bytes {
    const void *data; /* May be NULL if size is 0. */
    size_t size;
};

/* One failed attempt of a job. */
struct kth_job_error {
    uint64_t at_ms;
    uint32_t attempt; /* The attempt that failed, starting at 1. */
    struct kth_bytes reason;
};

/* One event in a job's history, with the states before and after the event. */
struct kth_job_history {
    uint64_t at_ms;
    /* Number of the session that caused the event, or 0 for a producer, an operator or a timer. */
    uint64_t who;
    uint8_t event; /* enum kth_job_event */
    uint8_t from;  /* The previous state, or 0 for the first event. */
    uint8_t to;
};

#define KTH_JOB_ERRORS_MAX  16
#define KTH_JOB_HISTORY_MAX 16

/* A job as stored in the cluster. Times are milliseconds since the Unix epoch, or 0 if not set. The
 * cluster keeps the last 16 errors and the last 16 events of each job. */
struct kth_job {
    struct kth_id id;
    uint64_t seq; /* Position in the cluster's enqueue order, starting at 1. */
    struct kth_bytes queue;
    struct kth_bytes worker; /* The task name. */
    struct kth_bytes args;
    uint32_t args_raw;        /* Uncompressed size if args is an LZ4 block, otherwise 0. */
    struct kth_bytes options; /* Encoded options. Read with kth_job_tags() and others. */
    struct kth_bytes result;
    uint8_t state; /* enum kth_job_state */
    bool cancel_requested;
    uint16_t priority; /* Jobs with a higher priority run first. */
    uint16_t max_attempts;
    uint32_t attempts; /* Number of attempts that have ended. */
    uint32_t lease_ms; /* Duration of each lease. */

    uint64_t inserted_at_ms;
    uint64_t scheduled_at_ms;
    uint64_t available_at_ms;
    uint64_t started_at_ms;
    uint64_t completed_at_ms;
    uint64_t cancelled_at_ms;
    uint64_t discarded_at_ms;

    struct kth_id session; /* The session that is executing the job, otherwise zero. */
    uint64_t token;        /* The current or last lease token, or 0 if never claimed. */
    uint8_t percent;       /* Progress reported by the worker. 0 unless executing. */
    struct kth_bytes note; /* Progress message, at most 255 bytes. */

    uint32_t errors_dropped; /* Number of older errors that are no longer kept. */
    uint32_t error_count;
    struct kth_job_error errors[KTH_JOB_ERRORS_MAX]; /* Oldest first. */
    uint32_t history_dropped; /* Number of older events that are no longer kept. */
    uint32_t history_count;
    struct kth_job_history history[KTH_JOB_HISTORY_MAX]; /* Oldest first. */
};

#define KTH_JOB_TAGS_MAX 16

/* Stores the tags of @job in @tags_out and returns the number of tags. The tags point into the
 * job's memory, as do the metadata and the unique key. This function is thread-safe. */
uint32_t kth_job_tags(const struct kth_job *job, struct kth_bytes tags_out[KTH_JOB_TAGS_MAX]);

/* Returns the metadata of @job. The size is 0 if the job has no metadata. */
struct kth_bytes kth_job_meta(const struct kth_job *job);

/* How long a job holds its unique key. Only one job of a task can hold a given key. */
enum kth_unique_until {
    KTH_UNIQUE_START = 1, /* Until the job is claimed. */
    KTH_UNIQUE_DONE = 2,  /* Until the job is completed, cancelled or discarded. */
    /* The job holds the key for span_ms after the enqueue, even if the job finishes sooner.
     * Removing the job releases the key early. */
    KTH_UNIQUE_SPAN = 3
};

/* A job's unique key and the options that it was enqueued with. */
struct kth_unique {
    struct kth_bytes key;
    uint64_t span_ms; /* 0 unless `until` is KTH_UNIQUE_SPAN. */
    uint8_t until;    /* enum kth_unique_until */
    /* If true, this job was allowed to replace another job with the same key, provided that the
     * other job had never been claimed. */
    bool replace;
};

/* Stores the unique key options that @job was enqueued with in @unique_out and returns true.
 * Returns false if the job has no unique key. */
bool kth_job_unique(const struct kth_job *job, struct kth_unique *unique_out);

/* If @job is a rerun, stores the id of the original job in @id_out and returns true. Otherwise
 * returns false. */
bool kth_job_rerun_of(const struct kth_job *job, struct kth_id *id_out);

/* Returns the default retry backoff, in seconds, after attempt number @attempt has failed. The
 * backoff is 5 times the square of @attempt and at most 86400 (one day). Returns 1 if @attempt is
 * zero or negative. The Elixir library Kathikon uses the same formula. This function is thread-safe
 * and cannot overflow. */
uint32_t kth_backoff_seconds(int64_t attempt);

/* Returns true if a worker may claim @job at the time @now_ms. A job is claimable if it is
 * available or retryable and its available_at_ms is not in the future. This function is
 * thread-safe. */
bool kth_job_claimable(const struct kth_job *job, uint64_t now_ms);

#endif
