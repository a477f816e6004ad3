/* web.h - Compares enqueues over HTTP and over the native port, and their effect on other
 * clients. */
#ifndef KTH_TESTS_BENCH_CLUSTER_WEB_H
#define KTH_TESTS_BENCH_CLUSTER_WEB_H

#include "tests/bench/cluster/phase.h"

void web(struct bench *bench);

#endif
