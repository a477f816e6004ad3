/* pages.h - Measures the latency of the dashboard's queries to a leader under load. */
#ifndef KTH_TESTS_BENCH_CLUSTER_PAGES_H
#define KTH_TESTS_BENCH_CLUSTER_PAGES_H

#include "tests/bench/cluster/phase.h"

/* Requires: the jobs that are to lie there are in the queue at hand. */
void pages(struct bench *bench);

#endif
