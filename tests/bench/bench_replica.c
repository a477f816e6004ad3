/* bench_replica.c - Measures the CPU cost of consensus without disk or network. One thread
 * drives in-memory replicas, which run the production code from request to response.
 *
 *   bench_replica [ENTRIES]     per row (default 3000)
 *
 * One log entry holds everything submitted in an event-loop iteration. Comparing rows of
 * different sizes gives the cost per entry and the cost per job. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "node/system/heap_prefault.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "tests/support/cluster_mem.h"
#include "tests/support/decoded.h"

#define JOBS_MAX   1000u /* of one entry */
#define ARGS_BYTES 100u
#define WAIT_MS    60000u

struct load {
    struct cluster *cluster;
    uint64_t jobs; /* submitted so far */
    uint64_t answered;
    struct proposal *free;
    struct proposal proposals[8 * JOBS_MAX]; /* More than can be in flight. */
};

static struct load load;

static double cpu_seconds(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec * 1e-9;
}

static void on_done(struct proposal *proposal, enum kth_status status, struct slice result)
{
    (void)result;
    KTH_ASSERT(status == KTH_OK);
    load.answered++;
    proposal->context = load.free;
    load.free = proposal;
}

static void submit(struct replica *leader)
{
    static const uint8_t args[ARGS_BYTES];
    struct buffer command;
    struct job_spec spec = {
        .queue = slice_text("default"),
        .worker = slice_text("send_mail"),
        .args = slice_of(args, sizeof(args)),
    };
    put_u64(spec.id.bytes, ++load.jobs * 0x9e3779b97f4a7c15u);
    put_u64(spec.id.bytes + 8, load.jobs);
    struct proposal *proposal = load.free;
    KTH_ASSERT(proposal != NULL);
    load.free = proposal->context;
    *proposal = (struct proposal){.done = on_done};
    buffer_init(&command, 4096);
    command_encode_enqueue(&command, &spec, 1);
    enum kth_status status = replica_submit(leader, decoded(buffer_slice(&command)), proposal);
    KTH_ASSERT(status == KTH_OK);
    buffer_release(&command);
}

static bool has_leader(struct cluster *cluster, void *context)
{
    (void)context;
    return cluster_leader(cluster) != 0;
}

static bool is_answered(struct cluster *cluster, void *context)
{
    (void)cluster;
    (void)context;
    return load.answered == load.jobs;
}

/* CPU time of @entries entries of @jobs jobs each, over all nodes. */
static double run(uint32_t entries, uint32_t jobs)
{
    uint64_t id = cluster_leader(load.cluster);
    struct replica *leader = cluster_replica(load.cluster, id);
    double begun = cpu_seconds();
    for (uint32_t entry = 0; entry < entries; entry++) {
        for (uint32_t i = 0; i < jobs; i++) {
            submit(leader);
        }
        cluster_touch(load.cluster, id);
        bool answered = cluster_wait(load.cluster, WAIT_MS, is_answered, NULL);
        if (!answered) {
            const char *fault = cluster_fault(load.cluster);
            (void)fprintf(stderr, "no answer: %s\n", fault != NULL ? fault : "too slow");
            exit(1);
        }
    }
    return cpu_seconds() - begun;
}

static void measure(uint32_t nodes, uint32_t entries)
{
    static const uint32_t jobs[] = {1, 10, 100, 1000};
    struct cluster_options options;
    cluster_options_init(&options, nodes, 1);
    options.replica.segment_bytes = 64u << 20; /* as kathikond has them, but without snapshots */
    options.replica.snapshot_bytes_min = 1ull << 40;
    load = (struct load){.cluster = cluster_new(&options)};
    for (uint32_t i = 0; i < sizeof(load.proposals) / sizeof(load.proposals[0]); i++) {
        load.proposals[i].context = load.free;
        load.free = &load.proposals[i];
    }
    cluster_start_all(load.cluster);
    bool leads = cluster_wait(load.cluster, WAIT_MS, has_leader, NULL);
    KTH_ASSERT(leads);
    (void)run(10, JOBS_MAX); /* memory is there from then on */
    for (uint32_t i = 0; i < sizeof(jobs) / sizeof(jobs[0]); i++) {
        uint32_t count = jobs[i] < 100 ? entries : entries * 10 / jobs[i];
        if (count == 0) count = 1;
        double took = run(count, jobs[i]);
        printf("%u nodes, %4u jobs in an entry %10.1f us/entry %10.2f us/job\n", nodes, jobs[i],
               took * 1e6 / count, took * 1e6 / count / jobs[i]);
    }
    KTH_ASSERT(cluster_fault(load.cluster) == NULL);
    cluster_free(load.cluster);
}

int main(int argc, char **argv)
{
    uint32_t entries = argc > 1 ? (uint32_t)strtoul(argv[1], NULL, 10) : 3000;
    heap_prefault_start(HEAP_STEP_BYTES); /* as kathikond does */
    measure(1, entries);
    measure(3, entries);
    measure(5, entries);
    return 0;
}
