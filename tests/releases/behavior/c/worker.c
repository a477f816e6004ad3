/* worker.c - The C program for ../driver.py. It compiles with the headers of every release. */
#include <kathikon/worker.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct kth_worker *worker;
static const char large[70000];

static void must(enum kth_status status)
{
    if (status == KTH_OK) return;
    (void)fprintf(stderr, "worker: %s\n", kth_status_name(status));
    abort();
}

/* Appends an effect to a file, and returns whether it is the file's first. */
static bool record(const char *name, const char *effect)
{
    char path[64];
    (void)snprintf(path, sizeof path, "effects/%s", name);
    bool is_first = access(path, F_OK) != 0;
    FILE *file = fopen(path, "ae");
    if (file == NULL || fprintf(file, "%s\n", effect) < 0 || fclose(file) != 0) abort();
    return is_first;
}

static bool note(const struct kth_task *task, const char *effect)
{
    char id[KTH_ID_TEXT_SIZE];
    kth_id_format(&kth_task_job(task)->id, id);
    return record(id, effect);
}

/* Returns whether the job's arguments contain the text. */
static bool asks(const struct kth_task *task, const char *text)
{
    return strstr(kth_task_job(task)->args, text) != NULL;
}

static void use_checkpoint(struct kth_task *task, const char *name)
{
#ifdef KATHIKON_CHECKPOINT_H
    struct kth_bytes *saved = NULL;
    if (!asks(task, "checkpoint")) return;
    must(kth_task_load(task, &saved));
    bool is_done = strcmp(saved->data, name) == 0;
    kth_checkpoint_free(saved);
    if (is_done) return;
    note(task, name);
    if (!asks(task, "large")) {
        must(kth_task_save(task, name, strlen(name)));
    } else if (kth_task_save(task, large, sizeof large) != KTH_OK) {
        note(task, "handled");
    }
#endif
}

static void fail(struct kth_task *task)
{
    struct kth_fail_options options;
    kth_fail_options_init(&options);
    options.permanent = asks(task, "discard");
    options.confirm_cancel = kth_task_cancelled(task);
    kth_task_fail(task, "the handler failed", &options);
}

static bool is_shutting_down(const struct kth_task *task)
{
    return kth_task_grace_ms(task) != UINT32_MAX;
}

static void wait_for_event(struct kth_task *task)
{
    note(task, "wait");
    while (!kth_task_cancelled(task) && !kth_task_lost(task) && !is_shutting_down(task)) {
        if (asks(task, "finish offline") && access("offline", F_OK) == 0) return;
        (void)usleep(100000);
    }
    note(task, "stopped");
    if (asks(task, "clean up")) use_checkpoint(task, "refund");
    if (is_shutting_down(task)) {
        kth_task_release(task);
    } else if (!asks(task, "return")) {
        fail(task);
    }
}

static void work(struct kth_task *task, void *data)
{
    (void)data;
    bool is_first = note(task, "run");
    use_checkpoint(task, "charge");
    if (!is_first || asks(task, "succeed")) return;
    if (asks(task, "fail") || asks(task, "discard")) {
        fail(task);
    } else if (asks(task, "snooze")) {
        kth_task_snooze(task, 1);
    } else if (asks(task, "large result")) {
        note(task, kth_status_name(kth_task_result(task, large, sizeof large)));
    } else {
        wait_for_event(task);
    }
}

static void produce(void)
{
    struct kth_client *client = NULL;
    must(kth_client_open(NULL, &client, NULL));
    for (int count = 0; count < 20; count++) {
        struct kth_new_job job;
        char id[KTH_ID_TEXT_SIZE];
        kth_new_job_init(&job);
        job.worker = "unserved";
        must(kth_enqueue(client, &job));
        kth_id_format(&job.id, id);
        record("serial", id);
    }
    kth_client_close(client, 0);
    record("produced", "all");
}

static void on_signal(int number)
{
    (void)number;
    /* NOLINTNEXTLINE(bugprone-signal-handler,cert-sig30-c): async-signal-safe, see worker.h */
    kth_worker_stop(worker);
}

int main(void)
{
    const char *queue = "plain";
    const char *limit = getenv("TIME_LIMIT"); /* NOLINT(concurrency-mt-unsafe): no threads yet */
    struct kth_worker_options options;
    if (limit == NULL) return 2;
    produce();
    kth_worker_options_init(&options);
    options.queues = &queue;
    options.queue_count = 1;
    options.concurrency = 16;
    must(kth_worker_open(&options, &worker, NULL));
    must(kth_worker_handle(worker, "work", work, NULL, 0));
    must(kth_worker_handle(worker, "limited", work, NULL,
                           1000 * (uint32_t)strtoul(limit, NULL, 10)));
    (void)signal(SIGTERM, on_signal);
    must(kth_worker_run(worker));
    kth_worker_close(worker);
    return 0;
}
