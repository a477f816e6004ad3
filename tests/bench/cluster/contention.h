/* contention.h - Measures enqueue throughput while many other clients block or send expensive
 * requests. */
#ifndef KTH_TESTS_BENCH_CLUSTER_CONTENTION_H
#define KTH_TESTS_BENCH_CLUSTER_CONTENTION_H

#include "tests/bench/cluster/phase.h"

/* One phase beside each crowd, and what it reached of the same phase alone, before and after it. */
void shares(struct bench *bench);

#endif
