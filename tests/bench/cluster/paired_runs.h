/* paired_runs.h - Compares the throughput of a load on two targets by alternating short slices.
 * A shared machine's speed can halve from one second to the next, but adjacent slices are
 * affected equally. */
#ifndef KTH_TESTS_BENCH_CLUSTER_PAIRED_RUNS_H
#define KTH_TESTS_BENCH_CLUSTER_PAIRED_RUNS_H

#include "tests/bench/cluster/phase.h"

/* Where a load runs, and what it is. */
struct side {
    struct bench *bench;
    struct load_options load;
};

enum pairs_of {
    PAIRS_RATE,      /* Jobs per second. */
    PAIRS_SLOW_RATE, /* The same in longer slices, for loads with one request per connection. */
    PAIRS_P99,       /* The p99 latency of enqueues. */
};

/* Runs both in turns, and prints the median of what @beside has of @alone, in percent. */
void pairs_run(const char *name, enum pairs_of what, const struct side *alone,
               const struct side *beside);

#endif
