/* test_worker.c - Tests workers on a live cluster when they are killed, paused, partitioned or
 * stopped, and when their handlers misbehave. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/integration/harness/cluster.h"
#include "tests/integration/harness/worker_program.h"

#define CONF     "election_timeout = 300\n"
#define JOBS_MAX 400u
#define HOUR_MS  3600000u /* a lease that never expires */
#define HANG_MS  30000u   /* before scaling */

static struct cluster cluster;
static struct kth_client *client;

static int setup(void **state)
{
    (void)state;
    cluster_init(&cluster, 3, CONF);
    cluster_add_proxies(&cluster);
    cluster_start_all(&cluster);
    (void)cluster_wait_leader(&cluster, 20000);
    client = cluster_client(&cluster, 20000);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    kth_client_close(client, 0);
    cluster_free(&cluster);
    return 0;
}

static void log_path(const char *name, char path[PROCESS_PATH_MAX])
{
    (void)snprintf(path, PROCESS_PATH_MAX, "%s/%s.log", cluster.folder, name);
}

static struct worker_setting setting_of(const char *queues, unsigned concurrency)
{
    return (struct worker_setting){
        .nodes = cluster.list, .queues = queues, .concurrency = concurrency, .grace_ms = 1000};
}

static struct worker_setting doomed(struct worker_setting setting)
{
    setting.is_doomed = true;
    return setting;
}

static void start(struct process *process, const char *name, struct worker_setting setting)
{
    char path[PROCESS_PATH_MAX];
    log_path(name, path);
    worker_start(process, &setting, path);
}

/* ---- Jobs ---- */

/* Jobs of @queue that failed are tried again after @backoff_ms. */
static void queue_make(const char *queue, uint64_t backoff_ms)
{
    struct kth_queue_settings settings = {.backoff = KTH_BACKOFF_FIXED,
                                          .backoff_base_ms = backoff_ms};
    if (kth_queue_set(client, queue, KTH_QUEUE_BACKOFF, &settings, NULL) != KTH_OK) {
        process_fail("queue_set: %s", kth_client_error(client));
    }
}

static void enqueue(const char *queue, const char *worker, const char *args, uint32_t lease_ms,
                    struct kth_id *ids, unsigned count)
{
    static struct kth_new_job jobs[JOBS_MAX];
    assert_true(count <= JOBS_MAX);
    for (unsigned i = 0; i < count; i++) {
        kth_new_job_init(&jobs[i]);
        jobs[i].queue = queue;
        jobs[i].worker = worker;
        jobs[i].args = args;
        jobs[i].args_size = strlen(args);
        jobs[i].lease_ms = lease_ms;
        /* One that did nothing wrong may lose its worker to another job again and again. */
        jobs[i].max_attempts = strcmp(worker, "quick") == 0 || strcmp(worker, "slow") == 0 ? 20 : 3;
    }
    if (kth_enqueue_many(client, jobs, count) != KTH_OK) {
        process_fail("enqueue: %s", kth_client_error(client));
    }
    for (unsigned i = 0; i < count; i++) {
        ids[i] = jobs[i].id;
    }
}

static struct kth_job *job_of(const struct kth_id *id)
{
    struct kth_job *job = NULL;
    if (kth_get(client, id, &job) != KTH_OK) process_fail("get: %s", kth_client_error(client));
    return job;
}

/* Waits until all are in @state. */
static void wait_state(const struct kth_id *ids, unsigned count, int state)
{
    uint64_t until_ms = now_ms() + scaled_ms(HANG_MS);
    for (unsigned i = 0; i < count;) {
        struct kth_job *job = job_of(&ids[i]);
        bool there = job->state == state;
        if (!there && now_ms() > until_ms) {
            process_fail("job %u of %u stays %s, not %s (see %s)", i, count,
                         kth_job_state_text(job->state), kth_job_state_text(state), cluster.folder);
        }
        kth_job_free(job);
        if (there) {
            i++;
        } else {
            pause_ms(10);
        }
    }
}

static unsigned lines(const char *name, const char *text)
{
    char path[PROCESS_PATH_MAX];
    log_path(name, path);
    return file_count(path, text);
}

static void wait_lines(const char *name, const char *text, unsigned count)
{
    PROCESS_WAIT(HANG_MS, lines(name, text) >= count,
                 "%s.log has fewer than %u lines with '%s' (see %s)", name, count, text,
                 cluster.folder);
}

/* A doomed worker may lose its short lease more than once, so there is no upper bound. */
static void assert_tried_again(const struct kth_id *ids, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        struct kth_job *job = job_of(&ids[i]);
        assert_true(job->attempts >= 2);
        kth_job_free(job);
    }
}

static void assert_attempts(const struct kth_id *ids, unsigned count, unsigned attempts)
{
    for (unsigned i = 0; i < count; i++) {
        struct kth_job *job = job_of(&ids[i]);
        assert_int_equal(job->attempts, attempts);
        kth_job_free(job);
    }
}

/* ---- Kills and pauses ---- */

/* C03: killed with 5 jobs in hand; the second time the leader goes in the same moment. */
static void c03_the_jobs_of_a_killed_worker_run_elsewhere(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 2; round++) {
        /* A killed worker's claim waits until the leader sees its connection close. In a shared
         * queue, it could take the next round's jobs for an hour. */
        const char *queue = round == 0 ? "c03" : "c03-failover";
        struct worker_setting setting = setting_of(queue, 5);
        struct process first = {0};
        struct process second = {0};
        struct kth_id ids[5];
        queue_make(queue, 100);
        enqueue(queue, "slow", "0", HOUR_MS, ids, 5);
        start(&first, "c03-first", doomed(setting));
        wait_state(ids, 5, KTH_JOB_EXECUTING);
        unsigned leader = cluster_wait_leader(&cluster, 10000);
        process_kill(&first);
        if (round == 1) cluster_kill(&cluster, leader);
        start(&second, "c03-second", setting);
        wait_state(ids, 5, KTH_JOB_COMPLETED);
        assert_tried_again(ids, 5);
        assert_int_equal(lines("c03-second", "began c03"), 5 * (round + 1));
        process_kill(&second);
        if (round == 1) cluster_start(&cluster, leader);
    }
}

/* C07: one job ends every worker that touches it; a supervisor starts them again. */
static void c07_a_job_that_kills_its_worker_is_discarded_and_the_others_are_done(void **state)
{
    struct worker_setting setting = setting_of("c07", 4);
    struct process worker = {0};
    struct kth_id ids[101];
    (void)state;
    queue_make("c07", 100);
    enqueue("c07", "crash", "", 1000, ids, 1);
    enqueue("c07", "quick", "", 1000, ids + 1, 100);
    uint64_t until_ms = now_ms() + scaled_ms(HANG_MS);
    for (bool over = false; !over;) {
        if (!process_alive(&worker)) start(&worker, "c07", setting);
        struct kth_job *job = job_of(&ids[0]);
        over = job->state == KTH_JOB_DISCARDED;
        if (over) {
            assert_int_equal(job->attempts, 3);
            struct kth_bytes reason = job->errors[job->error_count - 1].reason;
            /* If the CLI is in PATH, its watchdog process reports the crash before the lease
             * expires. */
            assert_true(memmem(reason.data, reason.size, "lease", 5) != NULL ||
                        memmem(reason.data, reason.size, "process ended", 13) != NULL);
        }
        kth_job_free(job);
        if (now_ms() > until_ms) process_fail("the job is not discarded (%s)", cluster.folder);
        pause_ms(10);
    }
    /* At most once per attempt: a lease may also expire before the handler starts. */
    assert_in_range(lines("c07", "crashes c07"), 1, 3);
    process_kill(&worker); /* it may be about to crash */
    start(&worker, "c07", setting);
    wait_state(ids + 1, 100, KTH_JOB_COMPLETED);
    process_kill(&worker);
}

/* C15: a worker that slept through its leases drops that work, and goes on. */
static void c15_a_worker_that_was_paused_past_its_leases_goes_on(void **state)
{
    struct worker_setting setting = setting_of("c15", 3);
    struct process paused = {0};
    struct process other = {0};
    struct kth_id ids[3];
    (void)state;
    queue_make("c15", 100);
    enqueue("c15", "slow", "0", HOUR_MS, ids, 3);
    start(&paused, "c15-paused", doomed(setting));
    wait_lines("c15-paused", "holds c15", 3);
    process_signal(&paused, SIGSTOP);
    start(&other, "c15-other", setting);
    wait_state(ids, 3, KTH_JOB_COMPLETED);
    assert_tried_again(ids, 3);
    process_kill(&other);
    process_signal(&paused, SIGCONT);
    enqueue("c15", "quick", "", 1000, ids, 3);
    wait_state(ids, 3, KTH_JOB_COMPLETED);
    wait_lines("c15-paused", "lost c15", 3);
    process_kill(&paused);
}

/* ---- A network that is split ---- */

static void a_worker_that_is_cut_off_stops_its_work_before_somebody_else_begins(void **state)
{
    struct worker_setting away = doomed(setting_of("split", 2));
    struct worker_setting here = setting_of("split", 2);
    struct process first = {0};
    struct process second = {0};
    struct kth_id ids[2];
    (void)state;
    away.nodes = cluster.proxy_list;
    here.name = PROXY_PASS_NAME;
    queue_make("split", 100);
    enqueue("split", "slow", "0", HOUR_MS, ids, 2);
    start(&first, "split", away);
    wait_lines("split", "holds split", 2);
    for (unsigned i = 0; i < cluster.count; i++) {
        proxy_set(cluster.proxies[i], PROXY_SILENT);
    }
    start(&second, "split", here); /* with the same log, which the first worker watches */
    wait_state(ids, 2, KTH_JOB_COMPLETED);
    wait_lines("split", "lost split", lines("split", "holds split"));
    assert_int_equal(lines("split", "overlap"), 0);
    assert_tried_again(ids, 2);
    process_kill(&second);
    for (unsigned i = 0; i < cluster.count; i++) {
        proxy_set(cluster.proxies[i], PROXY_PASS);
    }
    enqueue("split", "quick", "", 1000, ids, 2);
    wait_state(ids, 2, KTH_JOB_COMPLETED);
    process_kill(&first);
}

/* ---- The end of a worker ---- */

/* C74: SIGTERM with 10 jobs in hand: 5 end in the grace time, 5 go back and run elsewhere at once. */
static void c74_a_worker_that_is_stopped_finishes_or_gives_back(void **state)
{
    struct worker_setting setting = setting_of("c74", 10);
    struct process first = {0};
    struct process second = {0};
    struct kth_id short_ids[5];
    struct kth_id long_ids[5];
    (void)state;
    setting.grace_ms = (unsigned)scaled_ms(2000);
    enqueue("c74", "until_term", "", HOUR_MS, short_ids, 5);
    enqueue("c74", "slow", "3600000", HOUR_MS, long_ids, 5);
    start(&first, "c74-first", setting);
    wait_lines("c74-first", "began c74", 10);
    process_signal(&first, SIGTERM);
    start(&second, "c74-second", setting);
    assert_true(process_wait(&first, HANG_MS));
    assert_int_equal(first.exit_code, 0);
    wait_state(short_ids, 5, KTH_JOB_COMPLETED);
    assert_attempts(short_ids, 5, 1);
    wait_lines("c74-second", "began c74 slow", 5);
    assert_attempts(long_ids, 5, 0);
    process_kill(&second);
}

/* ---- Handlers that misbehave ---- */

static void assert_reason(const struct kth_id *id, const char *reason)
{
    struct kth_job *job = job_of(id);
    assert_true(job->error_count > 0);
    struct kth_bytes text = job->errors[0].reason;
    assert_int_equal(text.size, strlen(reason));
    assert_memory_equal(text.data, reason, text.size);
    kth_job_free(job);
}

/* C87: what one handler does, its job alone has. */
static void c87_a_handler_that_misbehaves_hurts_its_own_job_alone(void **state)
{
    struct worker_setting setting = setting_of("c87", 3);
    struct process worker = {0};
    struct kth_id bad[2];
    struct kth_id unknown;
    struct kth_id good[50];
    (void)state;
    queue_make("c87", 100);
    enqueue("c87", "leave", "", HOUR_MS, &bad[0], 1);
    enqueue("c87", "limited", "2000", HOUR_MS, &bad[1], 1);
    enqueue("c87", "nobody", "", HOUR_MS, &unknown, 1);
    enqueue("c87", "quick", "", HOUR_MS, good, 50);
    start(&worker, "c87", setting);
    wait_state(good, 50, KTH_JOB_COMPLETED);
    wait_state(bad, 2, KTH_JOB_DISCARDED);
    wait_state(&unknown, 1, KTH_JOB_AVAILABLE); /* It waits for a worker that knows it. */
    assert_attempts(good, 50, 1);
    assert_reason(&bad[0], "the handler ended its thread");
    assert_reason(&bad[1], "the handler exceeded its time limit of 300 ms");
    process_signal(&worker, SIGTERM);
    assert_true(process_wait(&worker, HANG_MS));
    assert_int_equal(worker.exit_code, 0);
}

/* ---- Load ---- */

static void no_job_runs_twice_when_the_leader_goes_under_a_busy_worker(void **state)
{
    static struct kth_id ids[JOBS_MAX];
    struct worker_setting setting = setting_of("busy", 8);
    struct process worker = {0};
    (void)state;
    start(&worker, "busy", setting);
    enqueue("busy", "slow", "10", HOUR_MS, ids, JOBS_MAX);
    wait_state(ids, JOBS_MAX / 4, KTH_JOB_COMPLETED);
    unsigned leader = cluster_wait_leader(&cluster, 10000);
    cluster_kill(&cluster, leader);
    wait_state(ids, JOBS_MAX, KTH_JOB_COMPLETED);
    assert_attempts(ids, JOBS_MAX, 1);
    cluster_start(&cluster, leader);
    process_kill(&worker);
}

/* C39: of two queues with weights, each gets its share, and none starves. */
static void c39_queues_with_weights_share_a_worker(void **state)
{
    static struct kth_id ids[JOBS_MAX];
    struct worker_setting setting = setting_of("heavy=3,light=1", 1);
    struct process worker = {0};
    char path[PROCESS_PATH_MAX];
    char line[256];
    unsigned heavy = 0;
    unsigned light = 0;
    (void)state;
    enqueue("heavy", "quick", "", HOUR_MS, ids, 120);
    enqueue("light", "quick", "", HOUR_MS, ids + 120, 120);
    start(&worker, "c39", setting);
    wait_state(ids, 240, KTH_JOB_COMPLETED);
    process_kill(&worker);
    log_path("c39", path);
    FILE *file = fopen(path, "re");
    assert_non_null(file);
    while (heavy + light < 80 && fgets(line, sizeof line, file) != NULL) {
        if (strncmp(line, "began heavy", 11) == 0) heavy++;
        if (strncmp(line, "began light", 11) == 0) light++;
    }
    (void)fclose(file);
    assert_int_equal(heavy + light, 80);
    assert_in_range(light, 15, 25);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(c03_the_jobs_of_a_killed_worker_run_elsewhere),
        cmocka_unit_test(c07_a_job_that_kills_its_worker_is_discarded_and_the_others_are_done),
        cmocka_unit_test(c15_a_worker_that_was_paused_past_its_leases_goes_on),
        cmocka_unit_test(a_worker_that_is_cut_off_stops_its_work_before_somebody_else_begins),
        cmocka_unit_test(c74_a_worker_that_is_stopped_finishes_or_gives_back),
        cmocka_unit_test(c87_a_handler_that_misbehaves_hurts_its_own_job_alone),
        cmocka_unit_test(no_job_runs_twice_when_the_leader_goes_under_a_busy_worker),
        cmocka_unit_test(c39_queues_with_weights_share_a_worker),
    };
    if (argc > 1 && strcmp(argv[1], WORKER_PROGRAM) == 0) return worker_program(argc, argv);
    return cmocka_run_group_tests(tests, setup, teardown);
}
