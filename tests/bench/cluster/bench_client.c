/* bench_client.c - Measures the overhead of libkathikon. It sends the enq-pipe256 load (4
 * connections with 64 enqueues in flight each) to three local nodes, through the asynchronous
 * API and as raw frames. It then compares a handle with few and with many calls in flight.
 *
 *   bench_client [JOBS]      jobs per run (default 100000)
 *
 * Elapsed time is unreliable on a busy machine, so the result is the lowest CPU time of several
 * interleaved runs. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <kathikon/async.h>

#include "tests/bench/cluster/load.h"
#include "tests/integration/harness/cluster.h"

#define HANDLES 4u
#define WINDOW  64u
#define ARGS    100u
#define RUNS    8u
#define FEW     256u /* calls open at once */
#define MANY    65536u

/* Of a node, from /proc/PID/stat: the 14th and 15th field, in ticks. */
static double node_cpu_seconds(pid_t pid)
{
    char path[64];
    unsigned long user = 0;
    unsigned long system = 0;
    (void)snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    FILE *file = fopen(path, "re");
    PROCESS_CHECK(file != NULL);
    int got =
        fscanf(file, "%*d %*s %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %lu %lu", &user, &system);
    (void)fclose(file);
    PROCESS_CHECK(got == 2);
    return (double)(user + system) / (double)sysconf(_SC_CLK_TCK);
}

static double cluster_cpu_seconds(const struct cluster *cluster)
{
    double sum = 0;
    for (unsigned i = 0; i < cluster->count; i++) {
        sum += node_cpu_seconds(cluster->nodes[i].pid);
    }
    return sum;
}

struct producer {
    struct kth_async *async;
    uint64_t *left;
    uint64_t stored;
    uint64_t measured; /* jobs, from the first answer on */
    double begun;      /* CPU seconds then, ... */
    double ended;      /* ... and after those jobs */
};

/* A slot that has one job in flight at a time. */
struct place {
    struct producer *producer;
    struct kth_new_job job;
};

static void begin(struct place *place);

static void stored(struct kth_async *async, struct kth_async_result *result, void *data)
{
    struct place *place = data;
    (void)async;
    if (result->status != KTH_OK || place->job.status != KTH_OK) {
        process_fail("enqueue: %s", result->words);
    }
    struct producer *producer = place->producer;
    if (producer->stored == 0) producer->begun = cpu_seconds();
    if (producer->stored++ == producer->measured) producer->ended = cpu_seconds();
    begin(place);
}

static void begin(struct place *place)
{
    static const char args[ARGS];
    struct kth_async_call call = {.done = stored, .data = place};
    if (*place->producer->left == 0) return;
    --*place->producer->left;
    kth_new_job_init(&place->job);
    place->job.queue = "bench";
    place->job.worker = "bench";
    place->job.args = args;
    place->job.args_size = ARGS;
    if (kth_async_enqueue(place->producer->async, &place->job, 1, &call) != KTH_OK) {
        process_fail("enqueue: %s", kth_async_error(place->producer->async));
    }
}

/* Each of @producers, which lie one after the other, has @window enqueues open, until @jobs were
 * begun. */
static void produce(const struct cluster *cluster, struct producer *producers, unsigned count,
                    unsigned window, uint64_t jobs)
{
    struct kth_async_options options;
    struct place *places = calloc((size_t)count * window, sizeof *places);
    uv_loop_t loop;
    uint64_t left = jobs;
    PROCESS_CHECK(places != NULL && uv_loop_init(&loop) == 0);
    kth_async_options_init(&options);
    options.nodes = cluster->list;
    options.in_flight_max = window;
    for (unsigned i = 0; i < count; i++) {
        producers[i].left = &left;
        PROCESS_CHECK(kth_async_open(&loop, &options, &producers[i].async, NULL) == KTH_OK);
        for (unsigned j = 0; j < window; j++) {
            places[i * window + j].producer = &producers[i];
            begin(&places[i * window + j]);
        }
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    for (unsigned i = 0; i < count; i++) {
        kth_async_close(producers[i].async, NULL, NULL);
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    PROCESS_CHECK(uv_loop_close(&loop) == 0);
    free(places);
}

static void run_library(const struct cluster *cluster, uint64_t jobs)
{
    struct producer producers[HANDLES] = {{0}};
    produce(cluster, producers, HANDLES, WINDOW, jobs);
}

static void run_frames(const struct cluster *cluster, uint64_t jobs)
{
    static struct load_result result;
    struct load_options options = {
        .port = cluster->client_ports[cluster_wait_leader(cluster, 20000)],
        .queue = "bench",
        .producers = HANDLES,
        .window = WINDOW,
        .args_bytes = ARGS,
        .milliseconds = 600000,
        .jobs_max = jobs,
    };
    load_run(&options, &result);
}

struct cost {
    double client_us; /* of CPU for each job */
    double nodes_us;
};

static void measure(const struct cluster *cluster, uint64_t jobs, struct cost *least,
                    void (*run)(const struct cluster *cluster, uint64_t jobs))
{
    double client = cpu_seconds();
    double node = cluster_cpu_seconds(cluster);
    run(cluster, jobs);
    client = (cpu_seconds() - client) * 1e6 / (double)jobs;
    node = (cluster_cpu_seconds(cluster) - node) * 1e6 / (double)jobs;
    if (least->client_us <= 0 || client < least->client_us) least->client_us = client;
    if (least->nodes_us <= 0 || node < least->nodes_us) least->nodes_us = node;
}

/* CPU us of the library for each job while @open calls of one handle are: the least of some runs. */
static double cost_beside(const struct cluster *cluster, unsigned open, uint64_t jobs)
{
    double least = 0;
    for (unsigned i = 0; i < RUNS / 2; i++) {
        struct producer producer = {.measured = jobs};
        produce(cluster, &producer, 1, open, jobs + open);
        double us = (producer.ended - producer.begun) * 1e6 / (double)jobs;
        if (i == 0 || us < least) least = us;
    }
    return least;
}

int main(int argc, char **argv)
{
    static struct cluster cluster;
    struct cost frames = {0};
    struct cost library = {0};
    uint64_t jobs = argc > 1 ? strtoull(argv[1], NULL, 10) : 100000;
    PROCESS_CHECK(jobs > 0);
    (void)cluster_up(&cluster, 3, NULL);
    /* The client that runs second finds more jobs in the cluster. */
    for (unsigned i = 0; i < RUNS; i++) {
        if (i % 2 == 0) measure(&cluster, jobs, &frames, run_frames);
        measure(&cluster, jobs, &library, run_library);
        if (i % 2 != 0) measure(&cluster, jobs, &frames, run_frames);
    }
    double before = frames.client_us + frames.nodes_us;
    double after = library.client_us + library.nodes_us;
    (void)printf("CPU us for each job   client   nodes     sum\n"
                 "raw frames          %8.2f%8.2f%8.2f\n"
                 "libkathikon         %8.2f%8.2f%8.2f\n"
                 "the library costs %.1f %% of all\n",
                 frames.client_us, frames.nodes_us, before, library.client_us, library.nodes_us,
                 after, (after - before) * 100 / before);
    (void)printf("libkathikon, one handle: %.2f us with %u calls open, %.2f with %u\n",
                 cost_beside(&cluster, FEW, jobs), FEW, cost_beside(&cluster, MANY, jobs), MANY);
    cluster_free(&cluster);
    return 0;
}
