#include "tests/bench/cluster/interference.h"

#include <stdio.h>
#include <time.h>

#include <kathikon/kathikon.h>

#include "tests/integration/harness/raw.h"

#define RATE    5000.0
#define WAIT_MS 60000u

/* The wall clock, as jobs are scheduled by it. */
static uint64_t wall_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* Slower than any machine that we know: when all jobs will have been sent. */
static uint64_t later_ms(const struct bench *bench)
{
    return wall_ms() + 2000 + bench->deep_jobs / 20;
}

static void wait_until(uint64_t due_at_ms)
{
    while (wall_ms() < due_at_ms) {
        pause_ms(1);
    }
}

static uint64_t count_now(const struct bench *bench, enum kth_job_state state)
{
    struct stats_result stats;
    PROCESS_CHECK(raw_stats_of_node(bench->cluster.client_ports[bench->leader], &stats));
    return stats.counts[state];
}

/* The steady load, in a queue of its own. */
static void paced(struct bench *bench, const char *name)
{
    struct load_options steady = {
        .producers = 64, .milliseconds = 3 * bench->phase_ms, .rate = RATE};
    queue_new(bench);
    (void)phase(bench, name, &steady);
}

/* The steady load, and how long it took from its begin until at most @left jobs are in @state. */
static void paced_until(struct bench *bench, const char *name, enum kth_job_state state,
                        uint64_t left)
{
    char text[32];
    uint64_t begun = wall_ms();
    paced(bench, name);
    while (count_now(bench, state) > left) {
        if (wall_ms() - begun > WAIT_MS) process_fail("%s: not over after a minute", name);
        pause_ms(10);
    }
    (void)snprintf(text, sizeof(text), "%s-over", name);
    figure(bench, text, (double)(wall_ms() - begun), "ms at most");
}

/* Has the million of @queue end in one moment, by a shorter retention. */
static void forget(struct bench *bench, const char *queue)
{
    struct kth_client *client = cluster_client(&bench->cluster, 30000);
    struct kth_queue_settings settings = {.completed_ms = 1};
    PROCESS_CHECK(kth_queue_set(client, queue, KTH_QUEUE_COMPLETED, &settings, NULL) == KTH_OK);
    kth_client_close(client, 0);
}

void beside(struct bench *bench)
{
    struct load_options make = {.producers = 4,
                                .window = 4,
                                .list = 100,
                                .milliseconds = 300000,
                                .jobs_max = bench->deep_jobs};
    struct load_options use = {
        .workers = 4, .list = 100, .milliseconds = 300000, .jobs_max = bench->deep_jobs};
    unsigned follower = (bench->leader + 1) % bench->cluster.count;
    char queue[sizeof(bench->queue)];
    paced(bench, "paced-alone");
    if (bench->cluster.count > 2) cluster_stop(&bench->cluster, follower);

    queue_new(bench);
    (void)snprintf(queue, sizeof(queue), "%s", bench->queue);
    make.due_at_ms = later_ms(bench);
    (void)phase(bench, "due-preload", &make);
    wait_until(make.due_at_ms);
    paced_until(bench, "paced-due", KTH_JOB_SCHEDULED, 0);

    (void)snprintf(bench->queue, sizeof(bench->queue), "%s", queue);
    use.retry_at_ms = later_ms(bench);
    (void)phase(bench, "retry-preload", &use);
    wait_until(use.retry_at_ms);
    paced(bench, "paced-retry"); /* they stay retryable until they are claimed */

    (void)snprintf(bench->queue, sizeof(bench->queue), "%s", queue);
    use.retry_at_ms = 0;
    (void)phase(bench, "retention-preload", &use);
    uint64_t others = count_now(bench, KTH_JOB_COMPLETED) - bench->deep_jobs;
    forget(bench, queue);
    paced_until(bench, "paced-retention", KTH_JOB_COMPLETED, others);

    if (bench->cluster.count <= 2) return;
    cluster_start(&bench->cluster, follower);
    paced(bench, "paced-catch-up");
    cluster_wait_equal(&bench->cluster, WAIT_MS);
}
