/* interference.h - Measures how an operation on a million jobs affects other clients. */
#ifndef KTH_TESTS_BENCH_CLUSTER_INTERFERENCE_H
#define KTH_TESTS_BENCH_CLUSTER_INTERFERENCE_H

#include "tests/bench/cluster/phase.h"

/* 5,000 enqueues a second: alone; while bench->deep_jobs scheduled jobs become due in the same millisecond;
 * while as many that failed do; while as many that are completed come to the end of their retention;
 * and while a follower that missed all this catches up. */
void beside(struct bench *bench);

#endif
