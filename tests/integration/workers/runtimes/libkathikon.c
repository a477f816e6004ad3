/* libkathikon.c - The conformance handlers for the C library. */
#include <kathikon/worker.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static struct kth_worker *worker;

static void started(void)
{
    FILE *file = fopen(getenv("STARTED"), "w");
    if (file == NULL) abort();
    (void)fprintf(file, "%d", (int)getpid());
    (void)fclose(file);
}

static void ok(struct kth_task *task, void *data)
{
    (void)data;
    if (kth_task_result(task, "ok", 2) != KTH_OK) abort();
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
    (void)task;
    (void)data;
    (void)snprintf(go, sizeof go, "%s.go", getenv("STARTED"));
    started();
    while (access(go, F_OK) != 0) {
        (void)usleep(100000);
    }
}

static void wait_told(struct kth_task *task, void *data)
{
    (void)data;
    started();
    while (!kth_task_lost(task) && !kth_task_cancelled(task)) {
        (void)usleep(50000);
    }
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
    } handlers[] = {{"ok", ok, 0},          {"odd", odd, 0},   {"hang", hang, 1000},
                    {"hog", hog, 0},        {"slow", slow, 0}, {"wait", wait_told, 0},
                    {"program", program, 0}};
    const char *queue = getenv("QUEUE");
    const char *why = "";
    struct kth_worker_options options;
    struct sigaction before;
    kth_worker_options_init(&options);
    options.queues = &queue;
    options.queue_count = 1;
    options.concurrency = 2;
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
    /* What hangs would be waited for by kth_worker_close(). */
    return 0;
}
