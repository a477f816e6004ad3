/* queue_settings.h - Per-queue settings: pausing, concurrency and rate limits, retries and
 * retention.
 *
 * Installed as <kathikon/queue_settings.h>. A value of 0 selects the default for every field.
 * Durations are in milliseconds. */
#ifndef KTH_RAFT_FSM_COMMAND_QUEUE_SETTINGS_H
#define KTH_RAFT_FSM_COMMAND_QUEUE_SETTINGS_H

#include <stdint.h>

/* The backoff strategy, which determines how long a failed job waits before its next attempt. In
 * the formulas, n is the number of attempts that have ended. The base is backoff_base_ms, and the
 * delay never exceeds backoff_cap_ms. */
enum kth_backoff {
    KTH_BACKOFF_QUADRATIC = 0,   /* base * n * n (the default) */
    KTH_BACKOFF_EXPONENTIAL = 1, /* base * 2^(n - 1) */
    KTH_BACKOFF_FIXED = 2,       /* base */
};

/* The settings of a queue. A field that is 0 has its default value. */
struct kth_queue_settings {
    uint64_t rate_period_ms;  /* The rate limit's period; see rate_count. */
    uint64_t backoff_base_ms; /* Default: 5000 (5 seconds). */
    uint64_t backoff_cap_ms;  /* Default: 86400000 (1 day). */
    /* How long completed jobs are kept. Default: the cluster's retention period. */
    uint64_t completed_ms;
    /* How long cancelled jobs are kept. Default: the cluster's retention period. */
    uint64_t cancelled_ms;
    /* How long discarded jobs are kept. Default: the cluster's retention period. */
    uint64_t discarded_ms;
    /* How many completed jobs are kept. The oldest are removed first. Default: unlimited. */
    uint32_t completed_count;
    uint32_t cancelled_count; /* How many cancelled jobs are kept. Default: unlimited. */
    uint32_t discarded_count; /* How many discarded jobs are kept. Default: unlimited. */
    uint32_t executing_max;   /* Cluster-wide concurrency limit. Default: unlimited. */
    /* The rate limit, as the number of jobs that may be claimed per rate_period_ms. Set both fields
     * to 0 for no limit. */
    uint32_t rate_count;
    uint32_t lease_ms; /* The lease duration for jobs that do not set their own. Default: 30000. */
    uint16_t max_attempts; /* The attempt limit for jobs that do not set their own. Default: 20. */
    uint8_t paused;        /* If 1, no jobs are claimed. Executing jobs continue. */
    uint8_t backoff;       /* enum kth_backoff */
    /* Shortens each backoff by up to this percentage. The exact amount is derived from the job id
     * and the attempt number. */
    uint8_t jitter_percent;
    uint8_t reserved[3];
};

/* Mask bits that select the settings to change. The other settings keep their values. */
#define KTH_QUEUE_PAUSED        0x001u
#define KTH_QUEUE_EXECUTING_MAX 0x002u
#define KTH_QUEUE_RATE          0x004u /* rate_count and rate_period_ms */
#define KTH_QUEUE_LEASE         0x008u
#define KTH_QUEUE_MAX_ATTEMPTS  0x010u
#define KTH_QUEUE_BACKOFF       0x020u /* backoff, backoff_base_ms and backoff_cap_ms */
#define KTH_QUEUE_JITTER        0x040u
#define KTH_QUEUE_COMPLETED     0x080u /* completed_ms and completed_count */
#define KTH_QUEUE_CANCELLED     0x100u
#define KTH_QUEUE_DISCARDED     0x200u
#define KTH_QUEUE_ALL           0x3FFu

/* The settings in encoding order. Each row gives a field's type, its name and the mask bit that
 * selects it. */
#define KTH_QUEUE_FIELDS(X)                        \
    X(u8, paused, KTH_QUEUE_PAUSED)                \
    X(u32, executing_max, KTH_QUEUE_EXECUTING_MAX) \
    X(u32, rate_count, KTH_QUEUE_RATE)             \
    X(u64, rate_period_ms, KTH_QUEUE_RATE)         \
    X(u32, lease_ms, KTH_QUEUE_LEASE)              \
    X(u16, max_attempts, KTH_QUEUE_MAX_ATTEMPTS)   \
    X(u8, backoff, KTH_QUEUE_BACKOFF)              \
    X(u64, backoff_base_ms, KTH_QUEUE_BACKOFF)     \
    X(u64, backoff_cap_ms, KTH_QUEUE_BACKOFF)      \
    X(u8, jitter_percent, KTH_QUEUE_JITTER)        \
    X(u64, completed_ms, KTH_QUEUE_COMPLETED)      \
    X(u32, completed_count, KTH_QUEUE_COMPLETED)   \
    X(u64, cancelled_ms, KTH_QUEUE_CANCELLED)      \
    X(u32, cancelled_count, KTH_QUEUE_CANCELLED)   \
    X(u64, discarded_ms, KTH_QUEUE_DISCARDED)      \
    X(u32, discarded_count, KTH_QUEUE_DISCARDED)

#define KTH_QUEUE_FIELDS_BYTES 77u /* Total encoded size. */

#endif
