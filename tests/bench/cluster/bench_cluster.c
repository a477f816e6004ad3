/* bench_cluster.c - Benchmarks a cluster of kathikond processes on loopback, with data on the
 * real disk, as a client of the wire protocol sees it.
 *
 *   bench_cluster [--seconds N] [--runs N] [--deep JOBS] [--nodes N] [--args BYTES] [PHASE...]
 *
 * The defaults are 2 s per phase, 3 runs, a million waiting jobs, 3 nodes, 100 bytes and all
 * phases. PHASE is plan (short for sync few conc64 pipe256 batch100 ahead mixed), disk,
 * handover, failover, own, grow, crowd, shares, web, sqs, groups, tenants, beside, deep, large,
 * payloads (which includes sweep) or capacity (which runs only if named). Each phase prints a JSON
 * line to stdout and a table row to stderr. The data is stored under TMPDIR. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "tests/bench/cluster/blocked.h"
#include "tests/bench/cluster/capacity.h"
#include "tests/bench/cluster/contention.h"
#include "tests/bench/cluster/disk.h"
#include "tests/bench/cluster/failover.h"
#include "tests/bench/cluster/groups.h"
#include "tests/bench/cluster/interference.h"
#include "tests/bench/cluster/job_args.h"
#include "tests/bench/cluster/pages.h"
#include "tests/bench/cluster/paired_runs.h"
#include "tests/bench/cluster/payloads.h"
#include "tests/bench/cluster/phase.h"
#include "tests/bench/cluster/sqs.h"
#include "tests/bench/cluster/web.h"
#include "tests/integration/harness/raw.h"

static bool is_wanted(const struct bench *bench, const char *name)
{
    for (int i = 0; i < bench->wanted_count; i++) {
        if (strcmp(bench->wanted[i], name) == 0) return true;
    }
    return bench->wanted_count == 0;
}

/* Enqueues for the time of a phase, then claims and completes exactly that. */
static void pair_with(struct bench *bench, const char *name, struct load_options enqueue,
                      struct load_options claim)
{
    char text[32];
    enqueue.milliseconds = bench->phase_ms;
    claim.milliseconds = 5 * bench->phase_ms;
    queue_new(bench);
    (void)snprintf(text, sizeof(text), "enq-%s", name);
    (void)phase(bench, text, &enqueue);
    claim.jobs_max = bench->done;
    (void)snprintf(text, sizeof(text), "con-%s", name);
    (void)phase(bench, text, &claim);
}

static void pair(struct bench *bench, const char *name, unsigned producers, unsigned window,
                 unsigned list, unsigned workers)
{
    struct load_options enqueue = {.producers = producers, .window = window, .list = list};
    struct load_options claim = {.workers = workers, .list = list};
    pair_with(bench, name, enqueue, claim);
}

static void mixed(struct bench *bench)
{
    struct load_options peak_load = {
        .producers = 32, .workers = 32, .ahead = true, .milliseconds = 2 * bench->phase_ms};
    queue_new(bench);
    double peak = phase(bench, "mixed-peak", &peak_load);
    struct load_options half = peak_load;
    half.rate = peak / 2;
    half.window = 8; /* what is due is sent, whatever came before it */
    queue_new(bench);
    (void)phase(bench, "mixed-half", &half);
}

static void plan(struct bench *bench)
{
    bool all = is_wanted(bench, "plan");
    if (all || is_wanted(bench, "sync")) pair(bench, "sync", 1, 1, 1, 1);
    if (all || is_wanted(bench, "few")) {
        pair(bench, "conc4", 4, 1, 1, 4);
        pair(bench, "conc16", 16, 1, 1, 16);
    }
    if (all || is_wanted(bench, "conc64")) pair(bench, "conc64", 64, 1, 1, 64);
    if (all || is_wanted(bench, "pipe256")) pair(bench, "pipe256", 4, 64, 1, 64);
    if (all || is_wanted(bench, "batch100")) pair(bench, "batch100", 4, 1, 100, 4);
    if (all || is_wanted(bench, "ahead")) {
        struct load_options enqueue = {.producers = 4, .window = 64};
        struct load_options claim = {.workers = 64, .ahead = true};
        pair_with(bench, "ahead64", enqueue, claim);
    }
    if (all || is_wanted(bench, "mixed")) mixed(bench);
}

#define HALF_SYNC_US 1000u /* each node syncs about so often in mixed-half */

/* What the same disk does with nothing but syncs, from one writer and from as many as there are nodes. */
static void disk(struct bench *bench)
{
    const char *folder = bench->cluster.folder;
    struct disk_syncs one = disk_syncs_of(folder, 1, bench->phase_ms / 2, 0);
    struct disk_syncs three = disk_syncs_of(folder, 3, bench->phase_ms / 2, 0);
    struct disk_syncs due = disk_syncs_of(folder, 3, 2 * bench->phase_ms, HALF_SYNC_US);
    figure(bench, "disk-sync-p50", one.p50_us, "us");
    figure(bench, "disk-sync-p99", one.p99_us, "us");
    figure(bench, "disk-sync-p50-of-three", three.p50_us, "us");
    figure(bench, "disk-sync-p99-of-three", three.p99_us, "us");
    figure(bench, "disk-sync-p99-when-due", due.p99_us, "us");
}

/* One blocked worker, jobs one by one: what the hand-over costs beside the enqueue alone. */
static void hand_over(struct bench *bench)
{
    struct load_options alone = {.producers = 1, .milliseconds = bench->phase_ms, .rate = 200};
    struct load_options blocked = {
        .producers = 1, .workers = 1, .milliseconds = bench->phase_ms, .rate = 200};
    queue_new(bench);
    (void)phase(bench, "hand-over-alone", &alone);
    queue_new(bench);
    (void)phase(bench, "hand-over", &blocked);
}

/* How the rates depend on one thing at a time: the axes of the plots. */
static void grow(struct bench *bench)
{
    static const unsigned args[] = {10, 100, 1000, 10000};
    static const unsigned lists[] = {1, 3, 10, 30, 100};
    static const unsigned queues[] = {1, 100, 10000};
    struct load_options claim = {.workers = 64};
    bench->along = "bytes of args";
    for (unsigned i = 0; i < sizeof(args) / sizeof(args[0]); i++) {
        struct load_options enqueue = {.producers = 64, .args_bytes = args[i]};
        bench->x = args[i];
        pair_with(bench, "conc64", enqueue, claim);
    }
    bench->along = "jobs of one command";
    for (unsigned i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        bench->x = lists[i];
        pair(bench, "list", 4, 1, lists[i], 4);
    }
    bench->along = "queues";
    for (unsigned i = 0; i < sizeof(queues) / sizeof(queues[0]); i++) {
        struct load_options enqueue = {
            .producers = 64, .milliseconds = bench->phase_ms, .queues = queues[i]};
        bench->x = queues[i];
        queue_new(bench);
        (void)phase(bench, "enq-queues", &enqueue);
    }
    bench->along = NULL;
}

/* What many of one kind cost the others. */
static void crowd(struct bench *bench)
{
    struct load_options queues = {.producers = 4,
                                  .window = 4,
                                  .list = 100,
                                  .milliseconds = 60000,
                                  .jobs_max = 100000,
                                  .queues = 100000};
    pair(bench, "alone", 64, 1, 1, 64);
    queue_new(bench);
    (void)phase(bench, "100k-queues", &queues);
    pair(bench, "beside-queues", 64, 1, 1, 64);
    struct blocked *blocked =
        blocked_open(bench->cluster.client_ports[bench->leader], BLOCKED_CLAIMS, 10000);
    pair(bench, "beside-blocked", 64, 1, 1, 64);
    blocked_close(blocked);
    pair(bench, "5000-conn", 5000, 1, 1, 64);
}

static bool has_applied(uint16_t port, uint64_t index)
{
    struct stats_result stats;
    return raw_stats_of_node(port, &stats) && stats.applied_index >= index;
}

/* How long a follower with all its jobs takes from its start until it has applied what it had. */
static void restart(struct bench *bench)
{
    unsigned node = (bench->leader + 1) % bench->cluster.count;
    uint16_t port = bench->cluster.client_ports[node];
    struct stats_result stats;
    PROCESS_CHECK(raw_stats_of_node(port, &stats));
    cluster_stop(&bench->cluster, node);
    uint64_t begun = now_ns();
    cluster_start(&bench->cluster, node);
    while (!has_applied(port, stats.applied_index)) {
        if (now_ns() - begun > 60000000000) process_fail("restart: not there after 60 s");
        pause_ms(2);
    }
    figure(bench, "restart", (double)(now_ns() - begun) / 1e6, "ms");
}

static void preload(struct bench *bench, const char *name, uint64_t jobs)
{
    struct load_options load = {
        .producers = 4, .window = 4, .list = 100, .milliseconds = 300000, .jobs_max = jobs};
    queue_new(bench);
    (void)phase(bench, name, &load);
}

/* Compares the end-to-end rate of @bench's current queue with that of a short queue in a second
 * cluster. The workers keep up with the producers, so both queues keep their length. */
static void compare_with_short_queue(struct bench *bench)
{
    struct bench shallow = *bench;
    bench_up(&shallow);
    preload(&shallow, "shallow-preload", 1000);
    struct side alone = {&shallow,
                         {.producers = 32, .workers = 32, .ahead = true, .queue = shallow.queue}};
    struct side beside = {bench, alone.load};
    beside.load.queue = bench->queue;
    pairs_run("deep-share", PAIRS_SLOW_RATE, &alone, &beside);
    cluster_free(&shallow.cluster);
}

static void deep(struct bench *bench)
{
    struct load_options paced = {
        .producers = 64, .milliseconds = 5 * bench->phase_ms, .rate = 10000};
    queue_new(bench);
    (void)phase(bench, "shallow-enq-paced", &paced);
    /* The leader's buffers and caches grow with the first bulk load, and are not a cost per job. */
    preload(bench, "warm-up", 250000);
    double before = (double)leader_resident_kib(bench);
    preload(bench, "deep-preload", bench->deep_jobs);
    double after = (double)leader_resident_kib(bench);
    figure(bench, "deep-memory", (after - before) * 1024 / (double)bench->deep_jobs, "bytes/job");
    if (bench->cluster.count > 1) restart(bench);
    compare_with_short_queue(bench);
    pages(bench);
    (void)phase(bench, "deep-enq-paced", &paced); /* long enough for a snapshot to fall into it */
    if (bench->cluster.count > 1) failover(bench, "deep-");
}

#define OWN_RATE 15000u

/* Three nodes, without what they do to one disk: the rates that their processors allow. */
static void rates_with_own_disks(struct bench *bench, unsigned runs)
{
    for (bench->run = 1; bench->run <= runs; bench->run++) {
        pair(bench, "own-conc64", 64, 1, 1, 64);
        pair(bench, "own-pipe256", 4, 64, 1, 64);
        pair(bench, "own-batch100", 4, 1, 100, 4);
    }
    bench->run = 1;
}

/* Those, and enqueues at a steady rate. */
static void own_disks(struct bench *bench, unsigned runs)
{
    struct load_options load = {.producers = 64,
                                .window = 8, /* what is due is sent, whatever came before it */
                                .rate = OWN_RATE,
                                .milliseconds = 2 * bench->phase_ms,
                                .queue = "own"};
    struct bench one = *bench;
    one.nodes = 1;
    bench_up_own(bench, "");
    (void)phase(bench, "own-disks", &load);
    if (bench->nodes > 1) rates_with_own_disks(bench, runs);
    cluster_free(&bench->cluster);
    if (bench->nodes == 1) return;
    bench_first(true);
    bench_up_own(bench, "");
    bench_up_own(&one, "");
    pairs_run("own-disks-p99", PAIRS_P99, &(struct side){&one, load}, &(struct side){bench, load});
    cluster_free(&bench->cluster);
    cluster_free(&one.cluster);
    bench_first(false);
}

/* Thousands of connections need as many descriptors. */
static void raise_limits(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &limit);
}

/* Each with a cluster of its own: the last one is about memory, too. */
static const struct {
    const char *name;
    void (*run)(struct bench *bench);
} groups[] = {{"grow", grow},     {"crowd", crowd},        {"web", web},
              {"sqs", sqs},       {"groups", group_rates}, {"tenants", group_tenants},
              {"beside", beside}, {"deep", deep}};

static void read_arguments(struct bench *bench, unsigned *runs, int argc, char **argv)
{
    int i = 1;
    for (; i + 1 < argc && strncmp(argv[i], "--", 2) == 0; i += 2) {
        uint64_t value = strtoull(argv[i + 1], NULL, 10);
        if (strcmp(argv[i], "--seconds") == 0) {
            bench->phase_ms = (uint32_t)value * 1000;
        } else if (strcmp(argv[i], "--runs") == 0) {
            *runs = (unsigned)value;
        } else if (strcmp(argv[i], "--deep") == 0) {
            bench->deep_jobs = value;
        } else if (strcmp(argv[i], "--nodes") == 0) {
            bench->nodes = (unsigned)value;
        } else if (strcmp(argv[i], "--args") == 0 && value >= 8 && value <= JOB_ARGS_BYTES_MAX) {
            bench->args_bytes = (unsigned)value;
        } else {
            process_fail("unknown or bad argument %s %s", argv[i], argv[i + 1]);
        }
    }
    bench->wanted = argv + i;
    bench->wanted_count = argc - i;
}

int main(int argc, char **argv)
{
    static struct bench bench = {
        .args_bytes = 100, .nodes = 3, .phase_ms = 2000, .deep_jobs = 1000000};
    unsigned runs = 3;
    read_arguments(&bench, &runs, argc, argv);
    raise_limits();
    phase_header(&bench);
    bench_up(&bench);
    for (bench.run = 1; bench.run <= runs; bench.run++) {
        if (is_wanted(&bench, "disk")) disk(&bench);
        plan(&bench);
        if (is_wanted(&bench, "handover")) hand_over(&bench);
        if (bench.nodes > 1 && is_wanted(&bench, "failover")) failover(&bench, "");
    }
    cluster_free(&bench.cluster);
    bench.run = 1;
    if (is_wanted(&bench, "own")) own_disks(&bench, runs);
    if (is_wanted(&bench, "shares")) shares(&bench);
    for (size_t group = 0; group < sizeof(groups) / sizeof(groups[0]); group++) {
        if (!is_wanted(&bench, groups[group].name)) continue;
        bench_up(&bench);
        groups[group].run(&bench);
        cluster_free(&bench.cluster);
    }
    if (is_wanted(&bench, "large")) payloads_compared(&bench);
    if (is_wanted(&bench, "payloads")) payloads_costs(&bench);
    if (is_wanted(&bench, "payloads") || is_wanted(&bench, "sweep")) {
        payloads_background(&bench, runs);
    }
    if (bench.wanted_count > 0 && is_wanted(&bench, "capacity")) capacity(&bench);
    return 0;
}
