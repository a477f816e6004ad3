/* cmd_bench.c - `kathikon bench`: measures throughput and latency from this machine.
 *
 * Threads that share one client first enqueue all jobs in a temporary queue, then claim and
 * complete them. */
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/cli/commands.h"
#include "client/cli/loadtest/clock.h"
#include "client/cli/output.h"

#define THREADS_MAX 256u
#define BATCH_MAX   1000u
/* Histogram buckets. Each doubling of the latency has 16 buckets, so a bucket is about 6% wide. */
#define BUCKETS (40u * 16u)

enum phase { ENQUEUE, CLAIM, COMPLETE, PHASES };

/* A histogram of the request latencies in one phase. */
struct latencies {
    atomic_uint_fast64_t count;
    atomic_uint_fast64_t max_us;
    atomic_uint_fast64_t buckets[BUCKETS];
};

struct bench {
    struct cli *cli;
    char queue[64];
    void *args;
    uint64_t jobs;
    uint64_t threads;
    uint64_t batch;
    uint64_t args_size;
    enum phase phase;
    /* Number of jobs that the threads have reserved for their requests. */
    atomic_uint_fast64_t begun;
    atomic_uint_fast64_t done;
    atomic_bool failed;
    enum kth_status status; /* Status of the first failure. */
    char error[256];
    pthread_mutex_t lock;     /* Protects the two fields above. */
    uint64_t took_us[PHASES]; /* Duration of each phase. CLAIM and COMPLETE are timed together. */
    struct latencies latency[PHASES]; /* Request latencies by phase. */
};

static struct bench given = {.jobs = 10000, .threads = 16, .batch = 1, .args_size = 100};

static const struct cli_flag flags[] = {
    {"jobs", "N", "number of jobs (default: 10000)", .number = {INTO(given.jobs), 1, 1000000000}},
    {"concurrency", "N", "concurrent requests, 1 to 256 (default: 16)",
     .number = {INTO(given.threads), 1, THREADS_MAX}},
    {"batch", "N", "jobs per bulk request, 1 to 1000 (default: 1)",
     .number = {INTO(given.batch), 1, BATCH_MAX}},
    {"args-size", "BYTES", "size of each job's arguments, 0 to 65536 (default: 100)",
     .number = {INTO(given.args_size), 0, 65536}},
    CLI_FLAGS_END};

static volatile sig_atomic_t stop_requested;

static void on_signal(int number)
{
    (void)number;
    stop_requested = 1;
}

/* ---- Latencies ---- */

static unsigned bucket_of(uint64_t us)
{
    unsigned power = 0;
    if (us < 16) return (unsigned)us;
    while (us >> (power + 1) != 0) {
        power++;
    }
    unsigned bucket = (power - 3) * 16 + (unsigned)((us >> (power - 4)) & 15);
    return bucket < BUCKETS ? bucket : BUCKETS - 1;
}

/* Returns the largest value that falls into @bucket. */
static uint64_t bucket_end(unsigned bucket)
{
    if (bucket < 16) return bucket;
    unsigned power = bucket / 16 + 3;
    return ((uint64_t)(bucket % 16 + 17) << (power - 4)) - 1;
}

static void latencies_add(struct latencies *latencies, uint64_t us)
{
    uint64_t most = atomic_load(&latencies->max_us);
    while (us > most && !atomic_compare_exchange_weak(&latencies->max_us, &most, us)) {
        /* Retry. The failed compare-and-exchange has loaded the current maximum into `most`. */
    }
    (void)atomic_fetch_add(&latencies->count, 1);
    (void)atomic_fetch_add(&latencies->buckets[bucket_of(us)], 1);
}

/* Returns the latency at percentile @percent, in milliseconds. */
static double latencies_ms(const struct latencies *latencies, unsigned percent)
{
    uint64_t most = atomic_load(&latencies->max_us);
    uint64_t wanted = (atomic_load(&latencies->count) * percent + 99) / 100;
    uint64_t seen = 0;
    for (unsigned i = 0; i < BUCKETS; i++) {
        seen += atomic_load(&latencies->buckets[i]);
        if (seen < wanted) continue;
        uint64_t us = bucket_end(i) < most ? bucket_end(i) : most;
        return (double)us / 1000;
    }
    return (double)most / 1000;
}

/* ---- Load ---- */

/* Ends the benchmark. Only the first failure is reported. */
static void record_failure(struct bench *bench, enum kth_status status, const char *message)
{
    (void)pthread_mutex_lock(&bench->lock);
    if (!atomic_exchange(&bench->failed, true)) {
        bench->status = status;
        (void)snprintf(bench->error, sizeof(bench->error), "%s",
                       message[0] == '\0' ? kth_status_text(status) : message);
    }
    (void)pthread_mutex_unlock(&bench->lock);
}

/* Records a request's latency or its error. Returns false if it failed, which ends the
 * benchmark. */
static bool record_request(struct bench *bench, enum phase phase, uint64_t begun_us,
                           enum kth_status status)
{
    if (status == KTH_OK) {
        latencies_add(&bench->latency[phase], clock_us() - begun_us);
        return true;
    }
    record_failure(bench, status, kth_client_error(bench->cli->client));
    return false;
}

/* Reserves the jobs for this thread's next request. Returns how many were reserved, or 0 if no jobs
 * are left. */
static uint64_t reserve_jobs(struct bench *bench)
{
    if (stop_requested || atomic_load(&bench->failed)) return 0;
    uint64_t first = atomic_fetch_add(&bench->begun, bench->batch);
    if (first >= bench->jobs) return 0;
    return bench->jobs - first < bench->batch ? bench->jobs - first : bench->batch;
}

static void enqueue(struct bench *bench, struct kth_new_job *jobs)
{
    for (uint64_t count = reserve_jobs(bench); count > 0; count = reserve_jobs(bench)) {
        for (uint64_t i = 0; i < count; i++) {
            kth_new_job_init(&jobs[i]);
            jobs[i].queue = bench->queue;
            jobs[i].worker = "bench";
            jobs[i].args = bench->args;
            jobs[i].args_size = bench->args_size;
        }
        uint64_t begun_us = clock_us();
        enum kth_status status = kth_enqueue_many(bench->cli->client, jobs, count);
        if (!record_request(bench, ENQUEUE, begun_us, status)) return;
        for (uint64_t i = 0; i < count; i++) {
            /* KTH_ERR_EXISTS means that the client retried a request that had succeeded. */
            if (jobs[i].status == KTH_OK || jobs[i].status == KTH_ERR_EXISTS) continue;
            record_failure(bench, jobs[i].status, jobs[i].error);
            return;
        }
        (void)atomic_fetch_add(&bench->done, count);
    }
}

static bool complete(struct bench *bench, const struct kth_claimed_list *list,
                     struct kth_done *done)
{
    for (size_t i = 0; i < list->count; i++) {
        done[i] = (struct kth_done){.id = list->jobs[i].id, .token = list->jobs[i].token};
    }
    uint64_t begun_us = clock_us();
    enum kth_status status = kth_complete_many(bench->cli->client, done, list->count);
    if (!record_request(bench, COMPLETE, begun_us, status)) return false;
    for (size_t i = 0; i < list->count; i++) {
        if (done[i].status == KTH_OK) continue;
        record_failure(bench, done[i].status, kth_status_text(done[i].status));
        return false;
    }
    return true;
}

static void work(struct bench *bench, struct kth_done *done)
{
    const char *queue = bench->queue;
    struct kth_claim_options options;
    kth_claim_options_init(&options);
    options.queues = &queue;
    options.queue_count = 1;
    for (uint64_t count = reserve_jobs(bench); count > 0;) {
        struct kth_claimed_list *list = NULL;
        options.count_max = (uint32_t)count;
        uint64_t begun_us = clock_us();
        enum kth_status status = kth_claim(bench->cli->client, &options, &list);
        if (!record_request(bench, CLAIM, begun_us, status)) return;
        uint64_t got = list->count;
        bool good = got == 0 || complete(bench, list, done);
        kth_claimed_list_free(list);
        if (!good || got == 0) return; /* Other threads have claimed the rest. */
        (void)atomic_fetch_add(&bench->done, got);
        count -= got;
        if (count == 0) count = reserve_jobs(bench);
    }
}

static void *thread_run(void *argument)
{
    struct bench *bench = argument;
    if (bench->phase == ENQUEUE) {
        struct kth_new_job *jobs = calloc(bench->batch, sizeof(*jobs));
        if (jobs != NULL) enqueue(bench, jobs);
        free(jobs);
    } else {
        struct kth_done *done = calloc(bench->batch, sizeof(*done));
        if (done != NULL) work(bench, done);
        free(done);
    }
    return NULL;
}

/* Runs one phase. Prints the reason and returns false if not all jobs were processed. */
static bool run_phase(struct bench *bench, enum phase phase)
{
    pthread_t threads[THREADS_MAX];
    uint64_t started = 0;
    bench->phase = phase;
    atomic_store(&bench->begun, 0);
    atomic_store(&bench->done, 0);
    uint64_t begun_us = clock_us();
    while (started < bench->threads &&
           pthread_create(&threads[started], NULL, thread_run, bench) == 0) {
        started++;
    }
    for (uint64_t i = 0; i < started; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    bench->took_us[phase] = clock_us() - begun_us;
    if (phase == CLAIM) bench->took_us[COMPLETE] = bench->took_us[CLAIM];
    uint64_t done = atomic_load(&bench->done);
    if (done == bench->jobs) return true;
    if (atomic_load(&bench->failed)) {
        cli_message("%s", bench->error);
    } else {
        cli_message("the benchmark is incomplete: it %s after %" PRIu64 " of %" PRIu64 " jobs",
                    stop_requested ? "stopped" : "ended", done, bench->jobs);
    }
    return false;
}

/* Deletes the benchmark's jobs and queue, even after a failure. */
static void clean(const struct bench *bench)
{
    static const int states[] = {KTH_JOB_AVAILABLE, KTH_JOB_COMPLETED};
    struct kth_client *client = bench->cli->client;
    for (unsigned i = 0; i < 2; i++) {
        struct kth_purge purge;
        kth_purge_init(&purge);
        purge.state = states[i];
        enum kth_status status = KTH_OK;
        do {
            status = kth_queue_purge(client, bench->queue, &purge);
        } while (status == KTH_OK && purge.more);
    }
    enum kth_status status = kth_queue_delete(client, bench->queue);
    if (status != KTH_OK && status != KTH_ERR_NOT_FOUND) {
        cli_message("cannot delete the temporary queue '%s', so it may remain in the cluster: %s",
                    bench->queue, kth_client_error(client));
    }
}

/* ---- Results ---- */

static const char *const phase_names[PHASES] = {"enqueue", "claim", "complete"};

static uint64_t rate_of(const struct bench *bench, enum phase phase)
{
    uint64_t us = bench->took_us[phase] == 0 ? 1 : bench->took_us[phase];
    return bench->jobs * 1000000 / us;
}

static int print_json(const struct bench *bench)
{
    output_open();
    output_number("jobs", bench->jobs);
    output_array("phases");
    for (int i = 0; i < PHASES; i++) {
        const struct latencies *latency = &bench->latency[i];
        output_object(NULL);
        output_text("phase", phase_names[i]);
        output_number("jobs_per_second", rate_of(bench, (enum phase)i));
        output_real("p50_ms", latencies_ms(latency, 50));
        output_real("p99_ms", latencies_ms(latency, 99));
        output_real("max_ms", latencies_ms(latency, 100));
        output_object_end();
    }
    output_array_end();
    return output_close() ? CLI_OK : CLI_REFUSED;
}

static void print_table(const struct bench *bench)
{
    struct table table;
    table_init(&table, "REQUEST,>JOBS/S,>P50 MS,>P99 MS,>MAX MS");
    for (int i = 0; i < PHASES; i++) {
        table_cell(&table, "%s", phase_names[i]);
        table_cell(&table, "%" PRIu64, rate_of(bench, (enum phase)i));
        table_cell(&table, "%.2f", latencies_ms(&bench->latency[i], 50));
        table_cell(&table, "%.2f", latencies_ms(&bench->latency[i], 99));
        table_cell(&table, "%.2f", latencies_ms(&bench->latency[i], 100));
    }
    table_print(&table);
}

static int run(struct bench *bench)
{
    struct kth_id id;
    char text[KTH_ID_TEXT_SIZE];
    kth_id_new(&id);
    kth_id_format(&id, text);
    (void)snprintf(bench->queue, sizeof(bench->queue), "bench-%s", text);
    bench->args = malloc(bench->args_size + 1);
    if (bench->args == NULL) return cli_failed(bench->cli, "bench", KTH_ERR_NOMEM);
    memset(bench->args, 'x', bench->args_size + 1);
    (void)pthread_mutex_init(&bench->lock, NULL);
    struct sigaction action = {.sa_handler = on_signal};
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    bool whole = run_phase(bench, ENQUEUE) && run_phase(bench, CLAIM);
    clean(bench);
    (void)pthread_mutex_destroy(&bench->lock);
    free(bench->args);
    if (!whole) return bench->status == KTH_OK ? CLI_REFUSED : cli_exit_of(bench->status);
    if (bench->cli->json) return print_json(bench);
    print_table(bench);
    return CLI_OK;
}

static int bench_run(struct cli *cli)
{
    given.cli = cli;
    if (!cli_begin(cli)) return CLI_USAGE;
    return run(&given);
}

const struct cli_command command_bench = {
    "bench", "",
    "benchmark the cluster's throughput and latency\n"
    "The jobs use a temporary queue, which is deleted at the end.\n",
    flags, bench_run};
