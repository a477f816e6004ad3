/* usage.h - What fills the cluster's limits, and what eviction has removed. */
#ifndef KTH_RAFT_FSM_BASE_USAGE_H
#define KTH_RAFT_FSM_BASE_USAGE_H

#include <stdint.h>

/* X(NAME, key, description, remedy): the kinds of records. Those up to PINNED can be evicted, in
 * this order. */
#define USAGE_KINDS(X)                                                                         \
    X(HISTORY, "history", "finished jobs", "retry in a second")                                \
    X(CANCELLED, "cancelled", "cancelled and expired jobs", "purge them")                      \
    X(FINISHED_BATCHES, "finished_batches", "finished batches", "delete them")                 \
    X(PINNED, "pinned", "needed results and timed unique keys", "shorten the keys' periods")   \
    X(UNFINISHED, "unfinished", "unfinished jobs", "add workers or purge queues")              \
    X(DEAD, "dead_letters", "dead letters", "retry or delete them")                            \
    X(BATCHES, "unfinished_batches", "unfinished batches",                                     \
      "close or cancel them, and run their callback jobs")                                     \
    X(IDS, "ids", "the ids of jobs removed in the last 10 minutes", "enqueue at a lower rate") \
    X(GROUPS, "groups", "groups and their rate limits", "use fewer keys or shorter periods")   \
    X(QUEUES, "queues", "queues", "delete unused queues")                                      \
    X(OTHER, "other", "schedules, sessions and users", "delete unused schedules")

enum usage_kind {
#define X(name, key, description, remedy) USAGE_##name,
    USAGE_KINDS(X)
#undef X
        USAGE_KIND_COUNT
};

/* What the limits measure: state_max, payload_max and jobs_max. */
enum usage_measure { USAGE_STATE_BYTES, USAGE_PAYLOAD_BYTES, USAGE_JOBS, USAGE_MEASURE_COUNT };

/* Totals since the cluster reached feature level 6. */
struct evictions {
    uint64_t jobs;
    uint64_t pinned_jobs; /* Those of `jobs` whose result or timed key was still needed. */
    uint64_t batches;
    uint64_t finished_ms; /* The latest time at which an evicted job had finished, or 0. */
};

struct usage {
    /* A needed result counts as pinned only once eviction or the retention has reached it. A payload
     * counts once for each finished job that shares it. */
    uint64_t used[USAGE_MEASURE_COUNT][USAGE_KIND_COUNT];
    uint64_t limit[USAGE_MEASURE_COUNT]; /* The limit on payloads is 0 if there are none. */
    struct evictions evicted;
};

/* A report also covers these limits, which follow the measures. */
enum {
    USAGE_LIMIT_BATCHES = USAGE_MEASURE_COUNT,
    USAGE_LIMIT_QUEUES,
    USAGE_LIMIT_DISK, /* The disks' budget for the state or the payloads, whichever is tighter. */
    USAGE_LIMIT_COUNT
};

/* The threshold of the alert KathikonUsageHigh. Needed results are given up at 75%. */
#define USAGE_HIGH_PERCENT 70u

struct limit_usage {
    uint64_t max; /* 0 if the cluster has no such limit. */
    uint64_t used;
    uint64_t needed; /* What remains of `used` when only pinned jobs are left to evict. */
    uint64_t kinds[USAGE_KIND_COUNT];
};

struct usage_report {
    struct limit_usage limits[USAGE_LIMIT_COUNT];
    bool counts_evictions; /* False below feature level 6, which evicts without counting. */
    struct evictions evicted;
};

struct usage_kind_info {
    const char *key;
    const char *description;
    const char *remedy;
};

const struct usage_kind_info *usage_kind_info(unsigned kind);

/* Returns the name of a limit in JSON and in the metrics. */
const char *usage_limit_key(unsigned limit);

/* Returns true if records of @kind can count toward @limit. */
bool usage_limit_has(unsigned limit, unsigned kind);

/* Returns the kind that takes the most. */
enum usage_kind usage_largest(const uint64_t kinds[USAGE_KIND_COUNT]);

/* Returns true if more than USAGE_HIGH_PERCENT of the limit is needed. */
bool usage_is_high(const struct limit_usage *limit);

struct fsm;

/* Returns the usage of every limit, in constant time. */
struct usage_report fsm_usage_report(const struct fsm *fsm);

/* The threshold of the alert KathikonTimedKeysHigh, and the value above which new jobs with a timed
 * key are rejected. */
#define KEYS_HIGH_PERCENT 90u
#define KEYS_FULL_PERCENT 100u

/* Returns how much of their capacity the timed keys take under the tightest limit, in percent.
 * Returns 0 below feature level 10. Takes constant time. */
uint64_t fsm_keys_percent(const struct fsm *fsm);

#endif
