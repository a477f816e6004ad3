/* load.h - A load generator for the wire protocol. Each producer and worker has one connection,
 * and all run on one epoll thread to leave the CPU to the servers.
 *
 * The default is a closed loop: producers keep their window full, and workers alternate between
 * claiming and completing. With a rate, enqueues follow a fixed schedule and latency is measured
 * from the scheduled time, which avoids coordinated omission. */
#ifndef KTH_TESTS_BENCH_CLUSTER_LOAD_H
#define KTH_TESTS_BENCH_CLUSTER_LOAD_H

#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "tests/bench/histogram.h"

#define LOAD_LIST_MAX 100u /* jobs of one command */
#define LOAD_ASKS     250u

struct load_options {
    uint16_t port; /* of the leader, on loopback */
    const char *queue;
    unsigned producers;
    unsigned workers;
    unsigned window; /* enqueues in flight on each producer's connection; 0: one */
    unsigned list;   /* jobs of one enqueue, and at most of one claim; 0: one */
    unsigned args_bytes;
    uint64_t due_at_ms;   /* all jobs are scheduled for then (wall clock); 0: none is scheduled */
    uint64_t retry_at_ms; /* workers fail jobs, to be tried again then; 0: they complete them */
    unsigned queues;      /* jobs go to so many queues in turn, "NAME0" and on; 0: to one */
    unsigned queue_run;   /* Consecutive jobs per queue. 0 means 1. */
    unsigned groups;      /* Jobs go to this many groups in turn. If 0, they have no group. */
    /* So many connections ask this, again and again, with LOAD_ASKS in flight on each; their answers count for
     * nothing. */
    unsigned askers;
    unsigned ask_window; /* Replaces LOAD_ASKS, unless 0. */
    struct slice ask;    /* a whole command or query */
    uint16_t ask_flags;  /* of its frame */
    bool ahead; /* a worker claims the next job in the same write that completes the last */
    uint32_t milliseconds;
    uint32_t warm_ms;  /* before them; what is done then does not count */
    uint64_t jobs_max; /* the end, if so many were enqueued (with workers: completed) before */
    double rate;       /* jobs a second over all producers; 0: as fast as answers come */
    /* If set, the load ends once this function returns true. It is called every 100 ms. */
    bool (*is_done)(const void *context);
    const void *context;
};

struct load_result {
    uint64_t enqueued;
    uint64_t claimed;
    uint64_t completed;
    uint64_t asked;     /* what askers had answered */
    uint64_t ns;        /* until the time was over or jobs_max reached */
    uint64_t jobs;      /* done by then */
    double cpu_seconds; /* of this process */
    struct histogram enqueue;
    struct histogram claim; /* those that got a job */
    struct histogram complete;
    struct histogram hand_over; /* enqueue sent to job received; with producers and workers */
};

/* Connects. Errors end the program with a text, here and below. */
struct load *load_open(const struct load_options *options);
/* Runs it, and returns when what was enqueued and completed is answered; any number of times. */
void load_go(struct load *load, struct load_result *result_out);
void load_close(struct load *load);

/* All three. */
void load_run(const struct load_options *options, struct load_result *result_out);

#endif
