/* worker.c - A worker for "count" jobs, whose result is the number of words in their arguments.
 *
 *   worker [QUEUE]
 *
 * Runs until SIGTERM or SIGINT. The nodes come from KATHIKON_NODES. Build with make, or with:
 *   cc worker.c $(pkg-config --cflags --libs libkathikon) */
#include <kathikon/worker.h>

#include <signal.h>
#include <stdio.h>

static struct kth_worker *worker;

static void on_signal(int number)
{
    (void)number;
    /* NOLINTNEXTLINE(bugprone-signal-handler,cert-sig30-c): async-signal-safe, see worker.h */
    kth_worker_stop(worker);
}

/* Runs on one of the worker's threads. Returning completes the job. */
static void count_words(struct kth_task *task, void *data)
{
    const struct kth_claimed *job = kth_task_job(task);
    const char *text = job->args;
    char result[32];
    unsigned words = 0;
    (void)data;
    for (size_t i = 0; i < job->args_size; i++) {
        if (kth_task_lost(task)) return; /* Another worker may have the job now. */
        if (text[i] != ' ' && (i == 0 || text[i - 1] == ' ')) words++;
    }
    int size = snprintf(result, sizeof result, "%u", words);
    if (kth_task_result(task, result, (size_t)size) != KTH_OK) {
        kth_task_fail(task, "not enough memory for the result",
                      NULL); /* The job will be retried. */
    }
}

int main(int argc, char **argv)
{
    const char *queue = argc > 1 ? argv[1] : "default";
    struct kth_worker_options options;
    const char *why = NULL;

    kth_worker_options_init(&options);
    options.queues = &queue;
    options.queue_count = 1;
    if (kth_worker_open(&options, &worker, &why) != KTH_OK) {
        (void)fprintf(stderr, "worker: %s\n", why);
        return 1;
    }
    enum kth_status status = kth_worker_handle(worker, "count", count_words, NULL, 10000);
    (void)signal(SIGTERM, on_signal);
    (void)signal(SIGINT, on_signal);
    /* kth_worker_run() finishes or requeues the running jobs before it returns. */
    if (status == KTH_OK) status = kth_worker_run(worker);
    if (status != KTH_OK) (void)fprintf(stderr, "worker: %s\n", kth_worker_error(worker));
    kth_worker_close(worker);
    return status == KTH_OK ? 0 : 1;
}
