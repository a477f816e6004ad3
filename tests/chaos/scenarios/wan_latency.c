/* wan_latency.c - Measures enqueue latency when the nodes are far apart, and the cost to clients
 * and workers that are far from every node. tests/bench/results.md uses the results.
 *
 * The operator chooses where the leader and its clients run. The second node completes the
 * majority, so the location of the third does not matter. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/chaos/faults/faults.h"
#include "tests/chaos/scenarios/scenarios.h"
#include "tests/chaos/statistics.h"
#include "tests/integration/harness/worker_program.h"

#define CLIENTS 0u /* their place in the network */

/* One-way delays, ms. */
struct layout {
    const char *name;
    uint32_t near_ms; /* from the leader to the nearer of the others */
    uint32_t far_ms;  /* to the farther one, and from the near one to that */
    const char *conf;
};

static const struct layout layouts[] = {
    {"one building", 0, 0, "election_timeout = 1000\n"},
    {"one region, 2 ms", 1, 1, "election_timeout = 1000\n"},
    {"three cities, 20 ms", 10, 10, "election_timeout = 1000\n"},
    {"two near (10 ms), one far (100 ms)", 5, 50, "election_timeout = 2000\n"},
    {"three continents, 100 ms", 50, 50, "election_timeout = 2000\n"},
};

static void both_ways(struct field *field, unsigned a, unsigned b, uint32_t delay_ms)
{
    const struct net_trouble trouble = {.delay_ms = delay_ms};
    net_link(field->net, a, b, &trouble);
    net_link(field->net, b, a, &trouble);
}

/* The clients are located next to place @beside. */
static void place_all(struct field *field, const struct layout *layout, unsigned leader,
                      unsigned beside)
{
    unsigned near = leader % 3 + 1;
    unsigned far = near % 3 + 1;
    both_ways(field, leader, near, layout->near_ms);
    both_ways(field, leader, far, layout->far_ms);
    both_ways(field, near, far, layout->far_ms);
    for (unsigned node = 1; node <= 3; node++) {
        bool apart = node != beside;
        bool close = apart && node != far && beside != far;
        both_ways(field, CLIENTS, node, !apart ? 0 : close ? layout->near_ms : layout->far_ms);
    }
}

static struct figures enqueues_time(struct field *field, unsigned count)
{
    uint64_t *took = calloc(count, sizeof(*took));
    PROCESS_CHECK(took != NULL);
    struct kth_client *client = cluster_client(&field->cluster, 30000);
    for (unsigned i = 0; i < count + 5; i++) { /* the first ones find the leader */
        struct kth_new_job job;
        kth_new_job_init(&job);
        job.worker = "far";
        uint64_t begin_ms = now_ms();
        enum kth_status status = kth_enqueue(client, &job);
        if (status != KTH_OK) process_fail("enqueue: %s", kth_client_error(client));
        if (i >= 5) took[i - 5] = now_ms() - begin_ms;
    }
    kth_client_close(client, 0);
    struct figures figures = figures_of(took, count);
    free(took);
    return figures;
}

static bool measure(const struct bar_options *options, const struct layout *layout)
{
    static struct field field;
    const struct field_options field_options = {
        .nodes = 3, .seed = options->seed, .conf = layout->conf};
    field_open(&field, &field_options);
    if (field.net == NULL) {
        (void)printf("left out: %s\n", field.left_out);
        field_close(&field);
        return false;
    }
    field_start_all(&field);
    unsigned leader = cluster_wait_leader(&field.cluster, 20000) + 1;
    place_all(&field, layout, leader, leader);
    struct figures beside = enqueues_time(&field, options->count);
    place_all(&field, layout, leader, (leader + 1) % 3 + 1);
    struct figures away = enqueues_time(&field, options->count);
    bool stayed = cluster_wait_leader(&field.cluster, 20000) + 1 == leader;
    (void)printf("| %s | %llu | %llu | %llu | %llu |%s\n", layout->name,
                 (unsigned long long)beside.p50, (unsigned long long)beside.p99,
                 (unsigned long long)away.p50, (unsigned long long)away.p99,
                 stayed ? "" : " the leader changed");
    (void)fflush(stdout);
    field_heal(&field);
    field_close(&field);
    return stayed;
}

static bool distances(const struct bar_options *options)
{
    bool met = true;
    (void)puts("| round trips | beside the leader: p50 ms | p99 | beside the farthest node: p50 ms "
               "| p99 |");
    for (size_t i = 0; i < sizeof(layouts) / sizeof(layouts[0]); i++) {
        met = measure(options, &layouts[i]) && met;
    }
    return bar_say("far", met, "one enqueue at a time, %u each; no election", options->count);
}

/* ---- Far from the cluster ---- */

#define WORKERS 4u     /* their place: no node runs there */
#define WORK    "work" /* the queue; in the usual one lie the enqueues that were timed */
#define AWAY_MS 50u    /* one way */

static void place_at(struct field *field, unsigned place, uint32_t delay_ms)
{
    for (unsigned node = 1; node <= 3; node++) {
        both_ways(field, place, node, delay_ms);
    }
}

static void enter(void *context)
{
    if (!net_enter(context, WORKERS)) _exit(125);
}

/* Enqueues @count jobs at once, beside the leader. Returns how long it takes until all have their results. */
static uint64_t jobs_time(struct field *field, const char *worker, unsigned count)
{
    static struct kth_new_job jobs[80];
    struct kth_client *client = cluster_client(&field->cluster, 30000);
    PROCESS_CHECK(count <= 80);
    for (unsigned i = 0; i < count; i++) {
        kth_new_job_init(&jobs[i]);
        jobs[i].queue = WORK;
        jobs[i].worker = worker;
        jobs[i].args = "100"; /* ms, for "slow" */
        jobs[i].args_size = 3;
    }
    uint64_t begin_ms = now_ms();
    PROCESS_CHECK(kth_enqueue_many(client, jobs, count) == KTH_OK);
    for (unsigned i = 0; i < count; i++) {
        struct kth_job *job = NULL;
        if (kth_wait(client, &jobs[i].id, 60000, &job) != KTH_OK) {
            process_fail("a job is not done: %s", kth_client_error(client));
        }
        kth_job_free(job);
    }
    uint64_t took_ms = now_ms() - begin_ms;
    kth_client_close(client, 0);
    return took_ms;
}

/* The median of @times, each with @count jobs. */
static uint64_t work_time(struct field *field, unsigned concurrency, const char *worker,
                          unsigned count, unsigned times)
{
    char log[PROCESS_PATH_MAX];
    struct process process = {.prepare = enter, .context = field->net};
    const struct worker_setting setting = {
        .nodes = field->cluster.list, .queues = WORK, .concurrency = concurrency};
    uint64_t *took = calloc(times, sizeof(*took));
    PROCESS_CHECK(took != NULL);
    (void)snprintf(log, sizeof(log), "%s/work.log", field->cluster.folder);
    worker_start(&process, &setting, log);
    (void)jobs_time(field, "quick", 1); /* it is there */
    for (unsigned i = 0; i < times; i++) {
        pause_ms(4 * AWAY_MS); /* it waits for jobs again */
        took[i] = jobs_time(field, worker, count);
    }
    process_kill(&process);
    uint64_t median = figures_of(took, times).p50;
    free(took);
    return median;
}

struct away {
    uint64_t enqueue_ms;
    uint64_t one_ms; /* a job that does nothing, from its enqueue beside the leader to its result */
    uint64_t row_ms; /* 20 of them, one at a time */
    uint64_t four_ms; /* 80 jobs of 100 ms, four at a time */
};

static struct away away_measure(struct field *field, unsigned count, uint32_t delay_ms)
{
    struct away away;
    place_at(field, CLIENTS, delay_ms);
    away.enqueue_ms = enqueues_time(field, count).p50;
    place_at(field, CLIENTS, 0);
    place_at(field, WORKERS, delay_ms);
    away.one_ms = work_time(field, 1, "quick", 1, count);
    away.row_ms = work_time(field, 1, "quick", 20, 5);
    away.four_ms = work_time(field, 4, "slow", 80, 3);
    return away;
}

static void away_print(const char *what, uint64_t near_ms, uint64_t far_ms)
{
    (void)printf("| %s | %llu | %llu |\n", what, (unsigned long long)near_ms,
                 (unsigned long long)far_ms);
}

static bool distant_clients(const struct bar_options *options)
{
    static struct field field;
    const struct field_options field_options = {.nodes = 4, .seed = options->seed};
    field_open(&field, &field_options);
    if (field.net == NULL) {
        (void)printf("left out: %s\n", field.left_out);
        field_close(&field);
        return false;
    }
    cluster_found_by(&field.cluster, 3);
    for (unsigned node = 0; node < 3; node++) {
        field_start(&field, node);
    }
    (void)cluster_wait_leader(&field.cluster, 20000);
    const struct away near = away_measure(&field, options->count, 0);
    const struct away far = away_measure(&field, options->count, AWAY_MS);
    (void)puts("| ms | near | round trip of 100 ms |");
    away_print("enqueue", near.enqueue_ms, far.enqueue_ms);
    away_print("a job, from the enqueue beside the leader to its result", near.one_ms, far.one_ms);
    away_print("20 jobs that do nothing, one at a time", near.row_ms, far.row_ms);
    away_print("80 jobs of 100 ms, four at a time", near.four_ms, far.four_ms);
    field_close(&field);
    return bar_say("away", true, "medians of %u", options->count);
}

const struct bar bars_distance[] = {
    {"away", "what producers and workers lose that are far from all nodes", "jobs", 50, 3000,
     distant_clients},
    {"far", "what an enqueue takes across data centres", "enqueues", 100, 3000, distances},
    {.name = NULL},
};
