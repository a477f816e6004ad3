/* worker.c - Creates, runs and shuts down a worker. The caller's thread claims jobs, one thread
 * sends heartbeats, one does maintenance, and the other threads run handlers. All of them share one
 * client handle, so their requests are pipelined on one connection. Only a heartbeat can use a
 * second connection (bypass.h). */
#include <kathikon/worker.h>

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/lib/worker/worker_internal.h"
#include "raft_fsm/base/limits.h"
#include "rpc/client/os.h"
#include "rpc/client/values/variable.h"

#define CONCURRENCY_DEFAULT 4u
#define GRACE_MS_DEFAULT    25000u
/* Timeout of one request. Claims, outcome reports and releases are retried after a timeout. */
#define CALL_MS 5000u

/* ---- Opening ---- */

void kth_worker_options_init(struct kth_worker_options *options)
{
    if (options == NULL) return;
    *options = (struct kth_worker_options){
        .size = sizeof *options,
        .concurrency = CONCURRENCY_DEFAULT,
        .grace_ms = GRACE_MS_DEFAULT,
    };
}

static const char *fault_of(const struct kth_worker_options *options)
{
    struct kth_claim_options claim;
    struct command_claim command;
    const char *why = NULL;
    if (options->concurrency > WORKER_CONCURRENCY_MAX) {
        return "concurrency is over the limit of 256";
    }
    kth_claim_options_init(&claim);
    claim.queues = options->queues;
    claim.queue_count = options->queue_count;
    claim.weights = options->weights;
    claim.lease_ms = options->lease_ms;
    return client_claim_read(&claim, &command, &why) == KTH_OK ? NULL : why;
}

/* Reads the milliseconds in an environment variable, and leaves *@ms_out unchanged if the variable
 * is empty. Returns NULL, or an error message that lasts until this thread's next call. */
static const char *read_variable_ms(const char *name, uint32_t ms_min, uint32_t ms_max,
                                    uint32_t *ms_out)
{
    static thread_local struct error err;
    char *text = NULL;
    if (variable_read(name, &text, &err) != KTH_OK) return err.text;
    if (text == NULL) return NULL;
    unsigned long ms = strtoul(text, NULL, 10);
    bool is_number = text[strspn(text, "0123456789")] == '\0';
    free(text);
    if (!is_number || ms < ms_min || ms > ms_max) {
        (void)error_set(&err, KTH_ERR_INVALID, "%s must be a number of milliseconds from %u to %u",
                        name, ms_min, ms_max);
        return err.text;
    }
    *ms_out = (uint32_t)ms;
    return NULL;
}

static void keep_options(struct kth_worker *worker, const struct kth_worker_options *options)
{
    worker->concurrency = options->concurrency == 0 ? CONCURRENCY_DEFAULT : options->concurrency;
    worker->hung_max = worker->concurrency;
    worker->grace_ms = options->grace_ms;
    worker->lease_ms = options->lease_ms;
    worker->weighted = options->queues != NULL && options->weights != NULL;
    worker->queue_count = options->queues == NULL ? 1 : options->queue_count;
    for (size_t i = 0; i < worker->queue_count; i++) {
        const char *name = options->queues == NULL ? "default" : options->queues[i];
        (void)snprintf(worker->queue_names[i], sizeof worker->queue_names[i], "%s", name);
        worker->queues[i] = worker->queue_names[i];
        if (options->queues != NULL && options->weights != NULL) {
            worker->weights[i] = options->weights[i];
        }
    }
}

/* Makes timed waits use the monotonic clock, as leases do, because the wall clock can jump. */
static void init_lock(struct kth_worker *worker)
{
    pthread_condattr_t clock;
    (void)pthread_condattr_init(&clock);
    (void)pthread_condattr_setclock(&clock, CLOCK_MONOTONIC);
    (void)pthread_mutex_init(&worker->lock, NULL);
    (void)pthread_cond_init(&worker->ready, &clock);
    (void)pthread_cond_init(&worker->closed, &clock);
    (void)pthread_cond_init(&worker->changed, &clock);
    (void)pthread_condattr_destroy(&clock);
}

enum kth_status kth_worker_open(const struct kth_worker_options *options,
                                struct kth_worker **worker_out, const char **error_out)
{
    struct kth_worker_options defaults;
    struct kth_client_options plain;
    const char *unused = NULL;
    if (error_out == NULL) error_out = &unused;
    kth_worker_options_init(&defaults);
    if (options == NULL) options = &defaults;
    if (worker_out == NULL || options->size != sizeof *options) {
        *error_out = "worker_out is NULL, or kth_worker_options_init() was not called";
        return KTH_ERR_MISUSE;
    }
    kth_client_options_init(&plain);
    const char *fault = fault_of(options);
    if (fault == NULL) {
        fault = read_variable_ms("KATHIKON_SESSION_TTL_MS", KTH_SESSION_TTL_MS_MIN,
                                 KTH_SESSION_TTL_MS_MAX, &plain.session_ttl_ms);
    }
    if (fault != NULL) {
        *error_out = fault;
        return KTH_ERR_INVALID;
    }
    struct kth_worker *worker = calloc(1, sizeof *worker);
    if (worker == NULL) {
        *error_out = "not enough memory for a worker object";
        return KTH_ERR_NOMEM;
    }
    keep_options(worker, options);
    plain.nodes = options->nodes;
    plain.name = options->name;
    plain.timeout_ms = CALL_MS;
    plain.tls_ca = options->tls_ca;
    plain.tls_cert = options->tls_cert;
    plain.tls_key = options->tls_key;
    enum kth_status status = kth_client_open(&plain, &worker->client, error_out);
    if (status != KTH_OK) {
        free(worker);
        return status;
    }
    /* A heartbeat must not queue, even if every task has a request in flight. */
    worker->client->engine.calls.sent_limit = 2 * WORKER_TASKS_MAX;
    worker_watchdog_init(&worker->watchdog, options);
    init_lock(worker);
    ring_init(&worker->tasks_free);
    ring_init(&worker->tasks_ready);
    for (uint32_t i = 0; i < 2 * worker->concurrency; i++) {
        worker->tasks[i].worker = worker;
        ring_add(&worker->tasks_free, &worker->tasks[i].in_state);
    }
    *worker_out = worker;
    return KTH_OK;
}

static int compare_handlers(const void *a, const void *b)
{
    return strcmp(((const struct worker_handler *)a)->name,
                  ((const struct worker_handler *)b)->name);
}

enum kth_status kth_worker_handle(struct kth_worker *worker, const char *name, kth_handler *handler,
                                  void *data, uint32_t time_limit_ms)
{
    if (worker == NULL) return KTH_ERR_MISUSE;
    worker->error[0] = '\0';
    if (name == NULL || handler == NULL || worker->started) {
        return worker_fail(worker, KTH_ERR_MISUSE,
                           "name or handler is NULL, or kth_worker_run() was already called");
    }
    if (name[0] == '\0' || strlen(name) > KTH_WORKER_NAME_MAX) {
        return worker_fail(worker, KTH_ERR_INVALID, "name must be 1 to 255 bytes long");
    }
    const struct worker_handler *known = worker_handler_find(worker, name);
    if (known != NULL && known != &worker->others) {
        return worker_fail(worker, KTH_ERR_EXISTS, "task '%s' already has a handler in this worker",
                           name);
    }
    if (worker->handler_count == WORKER_HANDLERS_MAX) {
        return worker_fail(worker, KTH_ERR_LIMIT,
                           "cannot register the handler: a worker can have at most 64 handlers");
    }
    struct worker_handler *at = &worker->handlers[worker->handler_count++];
    (void)snprintf(at->name, sizeof at->name, "%s", name);
    at->run = handler;
    at->data = data;
    at->time_limit_ms = time_limit_ms;
    qsort(worker->handlers, worker->handler_count, sizeof *at, compare_handlers);
    return KTH_OK;
}

enum kth_status kth_worker_handle_others(struct kth_worker *worker, kth_handler *handler,
                                         void *data, uint32_t time_limit_ms)
{
    if (worker == NULL) return KTH_ERR_MISUSE;
    worker->error[0] = '\0';
    if (handler == NULL || worker->started) {
        return worker_fail(worker, KTH_ERR_MISUSE,
                           "handler is NULL, or kth_worker_run() was already called");
    }
    if (worker->others.run != NULL) {
        return worker_fail(worker, KTH_ERR_EXISTS, "a fallback handler is already registered");
    }
    worker->others =
        (struct worker_handler){.run = handler, .data = data, .time_limit_ms = time_limit_ms};
    return KTH_OK;
}

void kth_worker_end_after(struct kth_worker *worker, uint64_t jobs_max, uint64_t idle_ms)
{
    if (worker == NULL || worker->started) return;
    worker->end.jobs_max = jobs_max;
    worker->end.idle_ms = idle_ms;
}

/* ---- Logging ---- */

void kth_worker_listen(struct kth_worker *worker, kth_worker_listener *listener, void *data)
{
    if (worker == NULL || worker->started) return;
    worker->listener = listener;
    worker->listener_data = data;
}

/* ---- Threads ---- */

static enum kth_status start_threads(struct kth_worker *worker)
{
    bool good = true;
    (void)pthread_mutex_lock(&worker->lock);
    worker->beat_at_ms = os_now_ms();
    while (good && worker->thread_count < worker->concurrency) {
        good = worker_add_thread(worker);
    }
    (void)pthread_mutex_unlock(&worker->lock);
    if (!good) return worker_fail(worker, KTH_ERR_NOMEM, "cannot start a handler thread");
    if (pthread_create(&worker->heartbeat_thread, NULL, worker_heartbeat_thread, worker) != 0) {
        return worker_fail(worker, KTH_ERR_NOMEM, "cannot start the heartbeat thread");
    }
    worker->heartbeat_started = true;
    if (pthread_create(&worker->maintenance_thread, NULL, worker_maintenance_thread, worker) != 0) {
        return worker_fail(worker, KTH_ERR_NOMEM, "cannot start the maintenance thread");
    }
    worker->maintenance_started = true;
    return KTH_OK;
}

/* ---- Shutdown ---- */

/* Waits until every job has been reported or the grace period ends. The caller holds the lock. */
static void drain(struct kth_worker *worker)
{
    while (worker->open > 0) {
        uint64_t now_ms = os_now_ms();
        /* Reload the deadline, because another thread may shorten the grace period. */
        uint64_t until_ms = atomic_load(&worker->stop_by_ms);
        if (now_ms >= until_ms) break;
        uint64_t left = until_ms - now_ms;
        worker_wait(worker, left < WORKER_RETRY_MS ? (uint32_t)left : WORKER_RETRY_MS);
    }
}

/* Returns true if the cluster has yet to acknowledge a release or an outcome. The caller holds the
 * lock. */
static bool has_pending_reports(const struct kth_worker *worker)
{
    for (uint32_t i = 0; i < 2 * worker->concurrency; i++) {
        const struct kth_task *task = &worker->tasks[i];
        if (task->state != TASK_FREE && task->overdue && !task->overdue_reported) return true;
    }
    return worker->releases.count > 0 || worker->open > worker->busy + worker->hung;
}

/* Releases the jobs that are still running, fails those that have exceeded their time limit, and
 * waits briefly for pending reports. Returns true if any handler was still running. The caller holds
 * the lock. */
static bool release_running(struct kth_worker *worker)
{
    uint64_t until_ms = os_now_ms() + WORKER_FINAL_REPORT_MS;
    bool any = worker->busy + worker->hung > 0;
    for (uint32_t i = 0; i < 2 * worker->concurrency; i++) {
        struct kth_task *task = &worker->tasks[i];
        task->report_at_ms = 0;
        if (task->state == TASK_FREE || task->state == TASK_ENDED) continue;
        if (!atomic_exchange(&task->lost, true)) worker_queue_release(worker, task->job);
    }
    while (has_pending_reports(worker) && os_now_ms() < until_ms) {
        worker_wait(worker, WORKER_RETRY_MS);
    }
    for (uint32_t i = 0; i < 2 * worker->concurrency; i++) {
        if (worker->tasks[i].state == TASK_ENDED) atomic_store(&worker->tasks[i].lost, true);
    }
    return any;
}

enum kth_status kth_worker_run(struct kth_worker *worker)
{
    if (worker == NULL) return KTH_ERR_MISUSE;
    worker->error[0] = '\0';
    if (!fork_guard_enter(&worker->fork_guard)) {
        return worker_fail(worker, KTH_ERR_MISUSE, FORK_GUARD_ERROR);
    }
    if (worker->started) {
        return worker_fail(worker, KTH_ERR_MISUSE, "kth_worker_run() can be called only once");
    }
    worker->started = true;
    worker_watchdog_start(worker);
    enum kth_status status = start_threads(worker);
    if (status == KTH_OK) status = worker_claim(worker);
    kth_worker_stop(worker);
    (void)pthread_mutex_lock(&worker->lock);
    drain(worker);
    bool busy = release_running(worker);
    (void)pthread_mutex_unlock(&worker->lock);
    worker_watchdog_dismiss(&worker->watchdog);
    if (status != KTH_OK || !busy) return status;
    return worker_fail(worker, KTH_ERR_BUSY,
                       "the worker stopped, but some handlers were still running after the "
                       "shutdown grace period (grace_ms)");
}

void kth_worker_close(struct kth_worker *worker)
{
    if (worker == NULL) return;
    if (fork_guard_is_foreign(&worker->fork_guard)) {
        worker_watchdog_release(&worker->watchdog, false);
        kth_client_close(worker->client, 0); /* The threads and jobs belong to the parent. */
        free(worker);
        return;
    }
    (void)pthread_mutex_lock(&worker->lock);
    worker->over = true;
    (void)pthread_cond_broadcast(&worker->ready);
    (void)pthread_cond_broadcast(&worker->changed);
    (void)pthread_mutex_unlock(&worker->lock);
    for (uint32_t i = 0; i < worker->thread_count; i++) {
        /* No thread is replaced once `over` is set, so the id is stable. */
        (void)pthread_join(worker->threads[i].id, NULL);
    }
    /* A task can be left over if a handler exited the last thread, so that no thread was left to
     * run the task. Free such tasks. Their jobs were already released when the grace period
     * ended. */
    for (uint32_t i = 0; i < 2 * worker->concurrency; i++) {
        if (worker->tasks[i].state != TASK_FREE) worker_free_task(worker, &worker->tasks[i]);
    }
    (void)pthread_cond_signal(&worker->closed);
    if (worker->maintenance_started) (void)pthread_join(worker->maintenance_thread, NULL);
    if (worker->heartbeat_started) (void)pthread_join(worker->heartbeat_thread, NULL);
    worker_watchdog_release(&worker->watchdog, true);
    kth_client_close(worker->client, WORKER_FINAL_REPORT_MS);
    (void)pthread_cond_destroy(&worker->ready);
    (void)pthread_cond_destroy(&worker->closed);
    (void)pthread_cond_destroy(&worker->changed);
    (void)pthread_mutex_destroy(&worker->lock);
    free(worker);
}
