/* paired_runs.h - what a load does at one place of what it does at another: short slices of both, in turns. A machine that has
 * other work, too, does half as much in one second as in the next; two neighbouring slices meet it alike. */
#ifndef KTH_TESTS_BENCH_CLUSTER_PAIRED_RUNS_H
#define KTH_TESTS_BENCH_CLUSTER_PAIRED_RUNS_H

#include "tests/bench/cluster/phase.h"

/* Where a load runs, and what it is. */
struct side {
    struct bench *bench;
    struct load_options load;
};

enum pairs_of {
    PAIRS_RATE, /* jobs a second */
    PAIRS_P99,  /* of enqueues */
};

/* Runs both in turns, and prints the median of what @beside has of @alone, in percent. */
void pairs_run(const char *name, enum pairs_of what, const struct side *alone,
               const struct side *beside);

#endif
