/* year.h - Runs months of steady use on the state machine, in virtual time. See tests/README.md.
 *
 * A profile describes the load on a cluster with a state_max of 1 GiB and a payload_max of 10 GiB.
 * A run divides the rates and the size limits by the same factor, and keeps every duration. */
#ifndef KTH_TESTS_YEAR_YEAR_H
#define KTH_TESTS_YEAR_YEAR_H

#include "tests/unit/raft_fsm/fixture.h"

#define SECOND UINT64_C(1000)
#define MINUTE (60 * SECOND)
#define HOUR   (60 * MINUTE)
#define DAY    (24 * HOUR)
#define MONTH  (30 * DAY)

#define OLD_LEVEL   5u /* The feature level of release 0.5.0. */
#define STREAMS_MAX 20u
#define ARGS_MAX    16000u
#define LATE_QUEUE  "reports"  /* Its jobs wait until the end of their period. */
#define FRAGILE_MS  (16 * DAY) /* The period of failed pipelines and failed batches. */

struct run;
struct stream;

/* One use of a feature, such as a job or a batch with its members. */
struct item {
    const struct stream *stream;
    uint64_t id; /* The first of four numbers for fx_id(). */
};

/* A way to use the cluster. Only `start` is required. */
struct load {
    void (*prepare)(struct run *run);
    void (*start)(struct run *run, struct item item);
    /* Returns true if the item's promise holds. It is called in the last step of the period. */
    bool (*holds)(struct run *run, struct item item);
    /* Returns true if the promise has ended. It is called in the following step. */
    bool (*has_ended)(struct run *run, struct item item);
    bool may_yield; /* A nearly full cluster may give it up, unless it is a key at level 10. */
};

struct stream {
    const struct load *load;
    uint64_t per_day;   /* Items, before scaling. */
    uint64_t period_ms; /* The duration of the promise or the delay, in whole steps. */
    size_t args_size;   /* 0 for 100 bytes. */
};

enum finding {
    FOUND_NOTHING,
    FOUND_JOB_REJECTED, /* Although the work and the promises fit. */
    FOUND_BATCH_REJECTED,
    FOUND_PROMISE_BROKEN,
    FOUND_LEFTOVER,
    FOUND_GROWTH,
    FOUND_ALERT,
    FOUND_OVERFLOW, /* A rejection because the work and the promises do not fit. */
};

/* What fills the cluster, in a profile that needs more than fits. */
enum filler {
    FILLER_NONE,
    FILLER_DEAD_LETTERS,
    FILLER_RATE_BUCKETS,
    FILLER_REMEMBERED_IDS,
    FILLER_TIMED_KEYS
};

struct profile {
    const char *name;
    struct stream streams[STREAMS_MAX];
    uint32_t scale;            /* 0 for 4,096. */
    uint64_t step_ms;          /* 0 for five minutes. */
    uint64_t upgrade_ms;       /* The cluster stays at OLD_LEVEL for this long. */
    bool has_weekends;         /* No worker runs on two days of each week. */
    bool is_quiet;             /* The usage is never high, and no pinned job is evicted. */
    bool gets_bursts;          /* The bursts start from this profile's state. */
    enum filler overflow;      /* The run must end with FOUND_OVERFLOW, for this cause. */
    enum finding at_old_level; /* The first finding under the rules of release 0.5.0. */
};

/* The sizes that must not grow from month to month. */
#define GAUGES(X) \
    X(jobs)       \
    X(queues)     \
    X(sessions)   \
    X(schedules)  \
    X(batches)    \
    X(groups)     \
    X(events)     \
    X(tombstones) X(users) X(state_bytes) X(payload_bytes) X(payload_blocks) X(steps_per_100_jobs)

struct gauges {
#define X(name) uint64_t name;
    GAUGES(X)
#undef X
};

struct demand {
    uint64_t state_bytes;
    uint64_t payload_bytes;
};

#define LEDGER_STEPS 16384u

/* The test's own estimate of the space that work and promises need. */
struct ledger {
    struct demand now;
    struct demand ending[LEDGER_STEPS]; /* A ring, indexed by the step. */
    uint64_t peak_percent;
};

struct run {
    const struct profile *profile;
    struct fixture *fx;
    uint32_t level;
    uint32_t scale;
    uint64_t step_ms;
    uint64_t now_ms;       /* The time since the start. */
    struct buffer options; /* The options of the next job. */
    struct ledger ledger;
    uint64_t accepted; /* Items that started before the first rejection. */
    bool was_rejected;
    bool was_warned;      /* The usage of state_max was high at the end of the last step. */
    bool keys_were_high;  /* The same for the capacity of the timed keys. */
    uint64_t given_up;    /* Promises that the nearly full cluster did not keep. */
    uint64_t abandoned;   /* Batches that are never closed. */
    uint64_t huge_batch;  /* The id of the batch that grows, or 0. */
    uint64_t empty_bytes; /* The state size before the first item. */
    bool has_record[UINT8_MAX + 1]; /* The record types in the snapshots so far. */
    struct gauges peak;             /* In this month. */
    struct gauges third_month;
    uint64_t tombstone_sum; /* Over the steps of this month. */
    uint64_t month_seq;     /* fsm_job_seq() at the start of this month. */
    enum finding finding;   /* The first one, which `text` describes. */
    char text[512];
};

/* --- profiles.c, loads.c and failures.c --- */

extern const struct profile profiles[]; /* The last one has no name. */

extern const struct load load_plain, load_new_queue, load_replaced, load_expired, load_cancelled,
    load_spooled_duplicate, load_dead_letter, load_deleted, load_timed_key, load_dependent,
    load_dead_input, load_excess_dead_input, load_rate_key, load_batch, load_slow_batch,
    load_abandoned_batch, load_huge_batch, load_fifo, load_cron, load_worker_crash,
    load_administration, load_failed_pipeline, load_failed_batch, load_sweep;

/* --- run.c --- */

/* Starts a run of @profile at the feature level @level. */
struct run *run_new(const struct profile *profile, uint32_t level);
void run_free(struct run *run);

/* Runs the profile until @end_ms or the first rejection. */
void run_until(struct run *run, uint64_t end_ms);

/* Lets @ms pass, and applies the ticks that a leader would append. */
void run_pass(struct run *run, uint64_t ms);

/* Runs all claimable jobs of @queue. The task "fails" fails permanently. */
void run_work(struct run *run, struct slice queue);

/* Starts item @n of the stream that has the number @index. */
void run_start(struct run *run, const struct stream *stream, uint64_t index, uint64_t n);

/* Returns the time until workers run again, which is 0 except on a weekend. */
uint64_t run_workers_pause_ms(const struct run *run);

/* Records that work or a promise needs @demand for the next @ms. */
void run_need(struct run *run, struct demand demand, uint64_t ms);

/* --- checks.c --- */

void check_rejection(struct run *run, enum finding kind, struct slice message);
void check_other_work_continues(struct run *run); /* Call after a timed key was rejected. */
void check_promise_holds(struct run *run, struct item item);
void check_promise_has_ended(struct run *run, struct item item);
void check_removed(struct run *run, struct item item);
void check_step(struct run *run);
void check_idle(struct run *run); /* Call after 60 days without producers. */

/* --- bursts.c --- */

/* Returns true if each burst on top of @profile gets as far at FSM_LEVEL as at OLD_LEVEL. */
bool bursts_pass(const struct profile *profile);

/* --- sizing.c --- */

/* Returns true if each load of the sizing page gets the history and the backlog that it states. */
bool sizing_passes(void);

#endif
