/* libkathikon.c - The conformance handlers for the C library. */
#include <kathikon/worker.h>

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct kth_worker *worker;

static void started(void)
{
    FILE *file = fopen(getenv("STARTED"), "w");
    if (file == NULL) abort();
    (void)fprintf(file, "%d", (int)getpid());
    (void)fclose(file);
}

/* Returns true only the first time that a handler of this worker calls it. */
static bool first_call(void)
{
    bool first = access(getenv("STARTED"), F_OK) != 0;
    started();
    return first;
}

static void ok(struct kth_task *task, void *data)
{
    (void)data;
    if (kth_task_result(task, "ok", 2) != KTH_OK) abort();
}

static void occurrence(struct kth_task *task, void *data)
{
    char text[256] = "\"none\"";
    uint64_t at_ms;
    (void)data;
    const char *schedule = kth_claimed_schedule(kth_task_job(task), &at_ms);
    if (schedule != NULL) {
        (void)snprintf(text, sizeof text, "\"%s %llu\"", schedule, (unsigned long long)at_ms);
    }
    if (kth_task_result(task, text, strlen(text)) != KTH_OK) abort();
}

static void odd(struct kth_task *task, void *data)
{
    struct kth_fail_options options;
    (void)data;
    kth_fail_options_init(&options);
    options.permanent = true;
    kth_task_fail(task, "no picture: caf\351", &options);
}

static void hang(struct kth_task *task, void *data)
{
    (void)task;
    (void)data;
    for (;;) {
        (void)pause();
    }
}

static void hog(struct kth_task *task, void *data)
{
    (void)task;
    (void)data;
    (void)sleep((unsigned)strtoul(getenv("LONG"), NULL, 10));
}

static void slow(struct kth_task *task, void *data)
{
    char go[4096];
    bool reports = strcmp(kth_task_job(task)->worker, "progress") == 0;
    (void)data;
    (void)snprintf(go, sizeof go, "%s.go", getenv("STARTED"));
    started();
    while (access(go, F_OK) != 0) {
        if (reports) kth_task_progress(task, 50, NULL);
        (void)usleep(100000);
    }
}

static void steps(struct kth_task *task, void *data)
{
    (void)data;
    started();
    while (kth_task_save(task, "1", 1) != KTH_OK && !kth_task_lost(task)) {
        (void)usleep(1000);
    }
}

static void late(struct kth_task *task, void *data)
{
    (void)data;
    started();
    while (!kth_task_lost(task) && !kth_task_cancelled(task)) {
        (void)usleep(50000);
    }
}

static void wait_told(struct kth_task *task, void *data)
{
    late(task, data);
    struct kth_fail_options options;
    kth_fail_options_init(&options);
    options.confirm_cancel = kth_task_cancelled(task);
    kth_task_fail(task, "told to stop", &options);
}

/* What the handler starts holds all that the worker has open. */
static void program(struct kth_task *task, void *data)
{
    if (fork() == 0) _exit((int)sleep(600));
    wait_told(task, data);
}

static void exit_thread(struct kth_task *task, void *data)
{
    (void)task;
    pthread_exit(data);
}

static void tidy(struct kth_task *task, void *data)
{
    (void)puts("handler output");
    wait_told(task, data);
    (void)puts("handler cleanup");
}

static void checkpoint(struct kth_task *task, void *data)
{
    (void)data;
    started();
    while (kth_task_grace_ms(task) == UINT32_MAX) {
        (void)usleep(50000);
    }
    (void)puts("checkpoint saved");
}

/* Delays are unsigned, so the earliest one is 0. */
static void snooze_past(struct kth_task *task, void *data)
{
    (void)data;
    if (first_call()) kth_task_snooze(task, 0);
}

static void snooze_far(struct kth_task *task, void *data)
{
    (void)data;
    kth_task_snooze(task, UINT64_MAX);
}

static void throttles(struct kth_task *task, void *data)
{
    (void)data;
    kth_task_snooze_with(task, 3600000, KTH_THROTTLE_QUEUE, "HTTP\n429");
}

static void retry(struct kth_task *task, void *data)
{
    struct kth_fail_options options;
    (void)data;
    kth_fail_options_init(&options);
    options.retry_in_set = true;
    options.retry_in_ms = strcmp(kth_task_job(task)->worker, "retry-far") == 0 ? UINT64_MAX : 0;
    kth_task_fail(task, "busy", &options);
}

static void not_json(struct kth_task *task, void *data)
{
    (void)data;
    if (kth_task_result(task, "{\351", 2) != KTH_OK) abort();
}

static void too_large(struct kth_task *task, void *data)
{
    static const char result[70000];
    (void)data;
    if (kth_task_result(task, result, sizeof result) != KTH_ERR_TOO_LARGE) abort();
}

static void large(struct kth_task *task, void *data)
{
    static const char result[65536];
    (void)data;
    if (kth_task_result(task, result, sizeof result) != KTH_OK) abort();
}

static struct kth_client *open_client(void)
{
    struct kth_client_options options;
    struct kth_client *client;
    kth_client_options_init(&options);
    if (kth_client_open(&options, &client, NULL) != KTH_OK) abort();
    return client;
}

static struct kth_new_job new_member(void)
{
    struct kth_new_job job;
    kth_new_job_init(&job);
    job.queue = getenv("QUEUE");
    job.worker = "ok";
    return job;
}

static void fill(struct kth_task *task, void *data)
{
    struct kth_client *client = open_client();
    struct kth_new_job members[] = {new_member(), new_member(), new_member()};
    struct kth_new_batch batch;
    struct kth_keyed_batch keyed;
    bool first = first_call();
    (void)data;
    kth_new_batch_init(&batch);
    if (kth_batch_open_keyed(client, &batch, getenv("QUEUE"), false, &keyed) != KTH_OK) abort();
    if (kth_batch_enqueue(client, &keyed, members, first ? 1 : 3) != KTH_OK) abort();
    if (first) {
        kth_task_fail(task, "interrupted", NULL);
    } else if (kth_batch_close(client, &keyed.id) != KTH_OK) {
        abort();
    }
    kth_client_close(client, 0);
}

static void grow(struct kth_task *task, void *data)
{
    struct kth_client *client = open_client();
    struct kth_new_job job = new_member();
    (void)data;
    if (!kth_new_job_join(&job, kth_task_job(task)) || kth_enqueue(client, &job) != KTH_OK) abort();
    kth_client_close(client, 0);
}

static void fan_out(struct kth_task *task, void *data)
{
    struct kth_client *client = open_client();
    struct kth_new_job jobs[] = {new_member(), new_member(), new_member()};
    struct kth_new_batch batch;
    (void)data;
    kth_new_batch_init(&batch);
    batch.member = kth_task_job(task)->id;
    batch.member_token = kth_task_job(task)->token;
    if (kth_batch_open(client, &batch) != KTH_OK) abort();
    for (size_t i = 0; i < 3; i++) {
        if (i > 0) jobs[i].batch = batch.id;
        jobs[i].member = batch.member;
        jobs[i].member_token = batch.member_token;
        if (kth_enqueue(client, &jobs[i]) != KTH_OK) abort();
    }
    if (kth_batch_close(client, &batch.id) != KTH_OK) abort();
    kth_client_close(client, 0);
}

static void on_stop(int number)
{
    static volatile sig_atomic_t stops;
    if (++stops == 1) {
        kth_worker_stop(worker);
    } else if (number != SIGHUP) {
        kth_worker_stop_within(worker, 0);
    }
}

static void on_words(void *data, const char *words)
{
    (void)data;
    (void)fprintf(stderr, "%s\n", words);
}

int main(void)
{
    static const struct {
        const char *name;
        kth_handler *run;
        uint32_t limit_ms;
    } handlers[] = {{"ok", ok, 0},
                    {"odd", odd, 0},
                    {"hang", hang, 1000},
                    {"hog", hog, 0},
                    {"slow", slow, 0},
                    {"overdue", slow, 200},
                    {"late", late, 0},
                    {"late-limited", late, 1000},
                    {"progress", slow, 0},
                    {"steps", steps, 0},
                    {"wait", wait_told, 0},
                    {"program", program, 0},
                    {"exit", exit_thread, 0},
                    {"tidy", tidy, 0},
                    {"checkpoint", checkpoint, 0},
                    {"snooze-past", snooze_past, 0},
                    {"snooze-far", snooze_far, 0},
                    {"throttles", throttles, 0},
                    {"retry-past", retry, 0},
                    {"retry-far", retry, 0},
                    {"not-json", not_json, 0},
                    {"too-large", too_large, 0},
                    {"occurrence", occurrence, 0},
                    {"large", large, 0},
                    {"fill", fill, 0},
                    {"fan-out", fan_out, 0},
                    {"grow", grow, 0}};
    const char *queue = getenv("QUEUE");
    const char *why = "";
    struct kth_worker_options options;
    struct sigaction before;
    kth_worker_options_init(&options);
    options.queues = &queue;
    options.queue_count = 1;
    options.concurrency = (uint32_t)strtoul(getenv("CONCURRENCY"), NULL, 10);
    options.grace_ms = 1000 * (uint32_t)strtoul(getenv("GRACE"), NULL, 10);
    enum kth_status status = kth_worker_open(&options, &worker, &why);
    for (size_t i = 0; status == KTH_OK && i < sizeof handlers / sizeof *handlers; i++) {
        status = kth_worker_handle(worker, handlers[i].name, handlers[i].run, NULL,
                                   handlers[i].limit_ms);
    }
    kth_worker_listen(worker, on_words, NULL);
    (void)signal(SIGTERM, on_stop);
    if (sigaction(SIGHUP, NULL, &before) == 0 && before.sa_handler != SIG_IGN) {
        (void)signal(SIGHUP, on_stop);
    }
    if (status == KTH_OK) status = kth_worker_run(worker);
    if (status != KTH_OK && status != KTH_ERR_BUSY) {
        (void)fprintf(stderr, "%s %s\n", why, kth_worker_error(worker));
        return 1;
    }
    kth_worker_close(worker); /* Waits for the handlers to clean up. */
    return 0;
}
