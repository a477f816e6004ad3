/* bench_languages.c - Compares Python, JavaScript and libkathikon: the cost of an enqueue, and
 * the throughput of one worker process with an empty handler.
 *
 *   bench_languages [JOBS]               jobs per run (default 2000)
 *   bench_languages enqueue|work JOBS    one libkathikon run, like languages/load.py and load.mjs
 *
 * The runs are interleaved. Ratios compare adjacent runs, which other load affects equally. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <kathikon/worker.h>

#include "tests/integration/harness/cluster.h"

#define RUNS      5u
#define SIDES     3u
#define CHUNK     1000u
#define FOLDER    "tests/bench/cluster/languages/"
#define RUN_BYTES 512u

struct figures {
    double cpu_us; /* for each job */
    double rate;   /* jobs a second */
};

/* ---- libkathikon's part ---- */

static void enqueue_all(uint64_t jobs)
{
    struct kth_client *client = NULL;
    PROCESS_CHECK(kth_client_open(NULL, &client, NULL) == KTH_OK);
    for (uint64_t i = 0; i < jobs; i++) {
        struct kth_new_job job;
        kth_new_job_init(&job);
        job.queue = "bench";
        job.worker = "bench";
        job.args = "{\"n\":1}";
        job.args_size = strlen(job.args);
        if (kth_enqueue(client, &job) != KTH_OK) process_fail("%s", kth_client_error(client));
    }
    kth_client_close(client, 1000);
}

static void do_nothing(struct kth_task *task, void *data)
{
    (void)task;
    (void)data;
}

static void work_all(uint64_t jobs)
{
    static const char *const queues[] = {"bench-native"};
    struct kth_worker_options options;
    struct kth_worker *worker = NULL;
    kth_worker_options_init(&options);
    options.queues = queues;
    options.queue_count = 1;
    PROCESS_CHECK(kth_worker_open(&options, &worker, NULL) == KTH_OK);
    PROCESS_CHECK(kth_worker_handle(worker, "bench", do_nothing, NULL, 0) == KTH_OK);
    kth_worker_end_after(worker, jobs, 0);
    if (kth_worker_run(worker) != KTH_OK) process_fail("%s", kth_worker_error(worker));
    kth_worker_close(worker);
}

static int run_native(const char *what, uint64_t jobs)
{
    double cpu = cpu_seconds();
    uint64_t begun_ns = now_ns();
    if (strcmp(what, "enqueue") == 0) {
        enqueue_all(jobs);
    } else {
        work_all(jobs);
    }
    (void)printf("%f %f\n", (cpu_seconds() - cpu) * 1e6 / (double)jobs,
                 (double)jobs * 1e9 / (double)(now_ns() - begun_ns));
    return 0;
}

/* ---- All of them ---- */

static void fill(struct kth_client *client, const char *queue, uint64_t jobs)
{
    static struct kth_new_job list[CHUNK];
    while (jobs > 0) {
        uint64_t count = jobs < CHUNK ? jobs : CHUNK;
        for (uint64_t i = 0; i < count; i++) {
            kth_new_job_init(&list[i]);
            list[i].queue = queue;
            list[i].worker = "bench";
        }
        if (kth_enqueue_many(client, list, count) != KTH_OK) {
            process_fail("%s", kth_client_error(client));
        }
        jobs -= count;
    }
}

static struct figures run(const char *program, const char *what, uint64_t jobs)
{
    struct figures figures;
    char line[RUN_BYTES];
    (void)snprintf(line, sizeof line, "%s %s %llu", program, what, (unsigned long long)jobs);
    FILE *said = popen(line, "r"); /* NOLINT(cert-env33-c): a line of our own */
    PROCESS_CHECK(said != NULL);
    if (fscanf(said, "%lf %lf", &figures.cpu_us, &figures.rate) != 2) process_fail("%s", line);
    PROCESS_CHECK(pclose(said) == 0);
    return figures;
}

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a;
    double y = *(const double *)b;
    return (x > y) - (x < y);
}

static double median(double values[RUNS])
{
    qsort(values, RUNS, sizeof *values, compare);
    return values[RUNS / 2];
}

static void measure(struct kth_client *client, const char *programs[SIDES], const char *what,
                    uint64_t jobs)
{
    static const char *const names[SIDES] = {"native", "python", "node"};
    double values[4][SIDES][RUNS];
    for (unsigned i = 0; i < RUNS; i++) {
        struct figures native = {0};
        for (unsigned side = 0; side < SIDES; side++) {
            char queue[32];
            (void)snprintf(queue, sizeof queue, "bench-%s", names[side]);
            if (strcmp(what, "work") == 0) fill(client, queue, jobs);
            struct figures got = run(programs[side], what, jobs);
            if (side == 0) native = got;
            values[0][side][i] = got.cpu_us;
            values[1][side][i] = got.cpu_us / native.cpu_us;
            values[2][side][i] = got.rate;
            values[3][side][i] = got.rate / native.rate;
        }
    }
    for (unsigned side = 0; side < SIDES; side++) {
        (void)printf("%-8s %-7s %9.0f us of CPU a job, x %5.1f %9.0f jobs/s, x %5.2f\n", what,
                     names[side], median(values[0][side]), median(values[1][side]),
                     median(values[2][side]), median(values[3][side]));
    }
}

int main(int argc, char **argv)
{
    static struct cluster cluster;
    char self[RUN_BYTES / 2];
    uint64_t jobs = argc > 1 ? strtoull(argv[argc - 1], NULL, 10) : 2000;
    PROCESS_CHECK(jobs > 0);
    if (argc > 2) return run_native(argv[1], jobs);
    const char *programs[SIDES] = {self,
                                   "PYTHONPATH=client/python /usr/bin/python3 -B " FOLDER "load.py",
                                   "node " FOLDER "load.mjs"};
    (void)snprintf(self, sizeof self, "%s", argv[0]);
    (void)cluster_up(&cluster, 1, NULL);
    PROCESS_CHECK(setenv("KATHIKON_NODES", cluster.list, 1) == 0);
    struct kth_client *client = cluster_client(&cluster, 60000);
    measure(client, programs, "enqueue", jobs);
    measure(client, programs, "work", jobs);
    kth_client_close(client, 1000);
    cluster_free(&cluster);
    return 0;
}
