/* contention.h - what is left to those who enqueue while many others wait for something, or ask for much. */
#ifndef KTH_TESTS_BENCH_CLUSTER_CONTENTION_H
#define KTH_TESTS_BENCH_CLUSTER_CONTENTION_H

#include "tests/bench/cluster/phase.h"

/* One phase beside each crowd, and what it reached of the same phase alone, before and after it. */
void shares(struct bench *bench);

#endif
