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
    X(PINNED, "pinned", "needed results and timed unique keys", "use shorter keys")            \
    X(UNFINISHED, "unfinished", "unfinished jobs", "add workers or purge queues")              \
    X(DEAD, "dead_letters", "dead letters", "retry or delete them")                            \
    X(BATCHES, "unfinished_batches", "unfinished batches", "close or cancel them")             \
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
    /* A job counts as pinned only once eviction or the default retention has reached it. A payload
     * counts once for each finished job that shares it. */
    uint64_t used[USAGE_MEASURE_COUNT][USAGE_KIND_COUNT];
    uint64_t limit[USAGE_MEASURE_COUNT]; /* The limit on payloads is 0 if there are none. */
    struct evictions evicted;
};

#endif
