/* blocked.h - Opens blocking requests that never complete, to measure their cost to other
 * clients. */
#ifndef KTH_TESTS_BENCH_CLUSTER_BLOCKED_H
#define KTH_TESTS_BENCH_CLUSTER_BLOCKED_H

#include <stdint.h>

struct blocked;

enum blocked_kind {
    BLOCKED_CLAIMS, /* for jobs of an empty queue */
    BLOCKED_WAITS,  /* for the end of jobs that do not begin: each has one of its own */
    BLOCKED_EVENTS, /* of an empty queue */
};

/* Sends @count of them to the node at @port, which leads; they wait for up to ten minutes. Returns when all do.
 * Errors end the program with a text. */
struct blocked *blocked_open(uint16_t port, enum blocked_kind kind, unsigned count);
void blocked_close(struct blocked *blocked);

#endif
