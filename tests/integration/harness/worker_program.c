#include "tests/integration/harness/worker_program.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <kathikon/worker.h>

#include "raft_fsm/base/limits.h"

#define QUEUES_MAX 4u

static struct kth_worker *worker;
static atomic_bool got_term;

static void on_term(int number)
{
    (void)number;
    atomic_store(&got_term, true);
    kth_worker_stop(worker);
}

static void say(const char *what, const struct kth_task *task)
{
    char id[KTH_ID_TEXT_SIZE];
    const struct kth_claimed *job = kth_task_job(task);
    kth_id_format(&job->id, id);
    (void)printf("%s %s %s %s\n", what, job->queue, job->worker, id);
    (void)fflush(stdout);
}

static void quick(struct kth_task *task, void *data)
{
    (void)data;
    say("began", task);
    if (kth_task_result(task, "done", 4) != KTH_OK) kth_task_fail(task, "no memory", NULL);
}

static void slow(struct kth_task *task, void *data)
{
    const struct kth_claimed *job = kth_task_job(task);
    unsigned pieces =
        (unsigned)strtoul(job->args, NULL, 10) / 5; /* none is done while it is paused */
    (void)data;
    say("began", task);
    for (unsigned i = 0; i < pieces; i++) {
        if (kth_task_lost(task)) {
            say("lost", task);
            return;
        }
        pause_ms(5);
    }
    say("worked", task);
}

static void hold(struct kth_task *task, void *data)
{
    char id[KTH_ID_TEXT_SIZE];
    char began[256];
    const struct kth_claimed *job = kth_task_job(task);
    (void)data;
    kth_id_format(&job->id, id);
    (void)snprintf(began, sizeof began, "began %s %s %s", job->queue, job->worker, id);
    say("holds", task);
    for (;; pause_ms(10)) {
        /* In this order, a stall between the two checks cannot look like an overlap. */
        bool is_elsewhere = file_contains("/proc/self/fd/1", began);
        if (kth_task_lost(task)) break;
        if (is_elsewhere) say("overlap", task);
    }
    say("lost", task);
}

static void until_term(struct kth_task *task, void *data)
{
    (void)data;
    say("began", task);
    while (!atomic_load(&got_term)) {
        pause_ms(10);
    }
    pause_ms(200); /* into the grace period */
}

static void leave(struct kth_task *task, void *data)
{
    (void)data;
    say("leaves", task);
    pthread_exit(NULL);
}

static void crash(struct kth_task *task, void *data)
{
    (void)data;
    say("crashes", task);
    (void)raise(SIGKILL);
}

void worker_start(struct process *process, const struct worker_setting *setting, const char *log)
{
    char concurrency[16];
    char grace[16];
    (void)snprintf(concurrency, sizeof concurrency, "%u", setting->concurrency);
    (void)snprintf(grace, sizeof grace, "%u", setting->grace_ms);
    const char *argv[] = {"/proc/self/exe",
                          WORKER_PROGRAM,
                          setting->nodes,
                          setting->queues,
                          concurrency,
                          grace,
                          setting->is_doomed ? "doomed" : "sound",
                          setting->name,
                          NULL};
    process_start(process, argv, log);
}

/* "a=3,b=1": @text is cut into names. */
static size_t read_queues(char *text, const char *names[QUEUES_MAX], uint16_t weights[QUEUES_MAX])
{
    size_t count = 0;
    char *rest = NULL;
    for (char *name = strtok_r(text, ",", &rest); name != NULL; name = strtok_r(NULL, ",", &rest)) {
        char *weight = strchr(name, '=');
        PROCESS_CHECK(count < QUEUES_MAX);
        weights[count] = weight == NULL ? 0 : (uint16_t)strtoul(weight + 1, NULL, 10);
        if (weight != NULL) *weight = '\0';
        names[count++] = name;
    }
    return count;
}

int worker_program(int argc, char **argv)
{
    PROCESS_CHECK(argc == 7 || argc == 8);
    bool is_doomed = strcmp(argv[6], "doomed") == 0;
    const struct {
        const char *name;
        kth_handler *run;
        uint32_t limit_ms;
    } handlers[] = {{"quick", quick, 0},           {"slow", is_doomed ? hold : slow, 0},
                    {"until_term", until_term, 0}, {"limited", slow, 300},
                    {"leave", leave, 0},           {"crash", crash, 0}};
    const char *names[QUEUES_MAX];
    uint16_t weights[QUEUES_MAX];
    struct kth_worker_options options;
    const char *why = "";
    kth_worker_options_init(&options);
    options.nodes = argv[2];
    options.queues = names;
    options.queue_count = read_queues(argv[3], names, weights);
    if (argc == 8) options.name = argv[7];
    if (is_doomed) options.lease_ms = KTH_LEASE_MS_MIN;
    if (weights[0] != 0) options.weights = weights;
    options.concurrency = (uint32_t)strtoul(argv[4], NULL, 10);
    options.grace_ms = (uint32_t)strtoul(argv[5], NULL, 10);
    if (kth_worker_open(&options, &worker, &why) != KTH_OK) process_fail("%s", why);
    for (size_t i = 0; i < sizeof handlers / sizeof *handlers; i++) {
        PROCESS_CHECK(kth_worker_handle(worker, handlers[i].name, handlers[i].run, NULL,
                                        handlers[i].limit_ms) == KTH_OK);
    }
    (void)signal(SIGTERM, on_term);
    enum kth_status status = kth_worker_run(worker);
    (void)printf("ended %s\n", kth_status_name(status));
    kth_worker_close(worker);
    return status == KTH_OK || status == KTH_ERR_BUSY ? 0 : 1;
}
