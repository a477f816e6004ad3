/* worker_maintenance.c - The worker's maintenance thread. It enforces time limits, sends progress,
 * releases jobs and follows control requests. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/worker/worker_internal.h"
#include "raft_fsm/base/assert.h"
#include "rpc/client/os.h"

#define PROGRESS_MS 1000u /* Interval for sending progress reports. */

/* A task that has exceeded its time limit and whose failure has not been reported yet. */
struct overdue {
    struct kth_task *task;
    uint64_t number; /* task->number, to detect reuse of the task. */
    struct kth_id id;
    uint64_t token;
    uint32_t limit_ms;
};

/* Finds the next task that has exceeded its time limit and whose failure must be reported now. The
 * search starts at index *@at and advances *@at past the task. The task's attempt fails regardless
 * of what the handler does later, but the job keeps its lease while the handler stops. Returns false
 * if there is no such task. */
static bool find_overdue(struct kth_worker *worker, uint32_t *at, struct overdue *overdue_out)
{
    bool found = false;
    uint64_t now_ms = os_now_ms();
    (void)pthread_mutex_lock(&worker->lock);
    for (; *at < 2 * worker->concurrency && !found; ++*at) {
        struct kth_task *task = &worker->tasks[*at];
        if (task->state == TASK_RUNNING && task->due_at_ms != 0 && now_ms >= task->due_at_ms) {
            task->due_at_ms = 0;
            task->overdue = !atomic_exchange(&task->lost, true);
            task->report_at_ms = now_ms + WORKER_OVERTIME_MS;
            task->leaves_slot = true;
        }
        if (task->state == TASK_FREE || !task->overdue || task->overdue_reported) continue;
        if (now_ms < task->report_at_ms) continue;
        *overdue_out = (struct overdue){task, task->number, task->job->id, task->job->token,
                                        task->time_limit_ms};
        found = true;
    }
    (void)pthread_mutex_unlock(&worker->lock);
    return found;
}

static void end_overdue(struct kth_worker *worker)
{
    struct overdue overdue;
    uint32_t at = 0;
    while (find_overdue(worker, &at, &overdue)) {
        struct kth_fail_options options;
        char reason[96];
        (void)snprintf(reason, sizeof reason, "the handler exceeded its time limit of %u ms",
                       (unsigned)overdue.limit_ms);
        kth_fail_options_init(&options);
        options.reason = reason;
        enum kth_status status =
            kth_fail(worker->client, &overdue.id, overdue.token, &options, NULL);
        /* Retry at the next tick, so that releases are not delayed. */
        if (worker_is_retryable(status)) return;
        (void)pthread_mutex_lock(&worker->lock);
        if (overdue.task->number == overdue.number) overdue.task->overdue_reported = true;
        (void)pthread_cond_broadcast(&worker->changed);
        (void)pthread_mutex_unlock(&worker->lock);
    }
}

struct progress {
    struct kth_task *task;
    uint64_t number; /* task->number, to detect reuse of the task. */
    struct kth_id id;
    uint64_t token;
    uint8_t percent;
    char note[KTH_NOTE_MAX + 1];
};

/* Takes the next unsent progress report. Iterates like find_overdue(). */
static bool take_progress(struct kth_worker *worker, uint32_t *at, struct progress *progress_out)
{
    bool found = false;
    (void)pthread_mutex_lock(&worker->lock);
    for (; *at < 2 * worker->concurrency && !found; ++*at) {
        struct kth_task *task = &worker->tasks[*at];
        if (task->state != TASK_RUNNING || !task->progress_new) continue;
        *progress_out = (struct progress){.task = task,
                                          .number = task->number,
                                          .id = task->job->id,
                                          .token = task->job->token,
                                          .percent = task->percent};
        memcpy(progress_out->note, task->note, sizeof task->note);
        task->progress_new = false;
        found = true;
    }
    (void)pthread_mutex_unlock(&worker->lock);
    return found;
}

/* Sends the next progress report, and returns false if there is none or it got no response. Such a
 * report is retried a second later, unless a newer report replaces it. A rejected report is dropped.
 * Either its note was not printable, or the lease is lost and a heartbeat will detect the loss. */
static bool send_progress(struct kth_worker *worker, uint32_t *at)
{
    struct progress progress;
    if (!take_progress(worker, at, &progress)) return false;
    enum kth_status status =
        kth_progress(worker->client, &progress.id, progress.token, progress.percent, progress.note);
    if (!worker_is_retryable(status)) return true;
    (void)pthread_mutex_lock(&worker->lock);
    if (progress.task->number == progress.number) progress.task->progress_new = true;
    (void)pthread_mutex_unlock(&worker->lock);
    return false;
}

/* ---- Releasing jobs ---- */

void worker_queue_release(struct kth_worker *worker, const struct kth_claimed *job)
{
    struct worker_releases *releases = &worker->releases;
    KTH_ASSERT(releases->count < sizeof releases->leases / sizeof *releases->leases);
    releases->leases[releases->count++] = (struct kth_held){.id = job->id, .token = job->token};
    releases->fresh = true;
    (void)pthread_cond_broadcast(&worker->changed);
}

/* Removes the first @count entries from the list of pending releases, but keeps each entry whose
 * request in @calls must be retried. */
static void keep_unacknowledged(struct kth_worker *worker, const struct call *calls, size_t count)
{
    struct worker_releases *releases = &worker->releases;
    size_t kept = 0;
    (void)pthread_mutex_lock(&worker->lock);
    for (size_t i = 0; i < releases->count; i++) {
        if (i < count && !worker_is_retryable(calls[i].status)) continue;
        releases->leases[kept++] = releases->leases[i];
    }
    releases->count = kept;
    (void)pthread_cond_broadcast(&worker->changed);
    (void)pthread_mutex_unlock(&worker->lock);
}

/* Sends the pending job releases. A release that gets no response stays pending and is sent again
 * later. */
static void send_releases(struct kth_worker *worker)
{
    (void)pthread_mutex_lock(&worker->lock);
    /* These entries are stable, because other threads only append. */
    size_t count = worker->releases.count;
    worker->releases.fresh = false;
    (void)pthread_mutex_unlock(&worker->lock);
    struct call *calls = count > 0 ? calloc(count, sizeof *calls) : NULL;
    if (calls == NULL) return;
    for (size_t i = 0; i < count; i++) {
        const struct kth_held *lease = &worker->releases.leases[i];
        call_init(&calls[i], KTH_COMMAND_BYTES_MAX);
        command_encode_release(&calls[i].command,
                               &(struct command_release){lease->id, lease->token});
    }
    client_run_all(worker->client, calls, count, os_now_ms() + WORKER_FINAL_REPORT_MS);
    keep_unacknowledged(worker, calls, count);
    for (size_t i = 0; i < count; i++) {
        call_release(&calls[i]);
    }
    free(calls);
}

void worker_release_orphans(struct kth_worker *worker)
{
    struct kth_held_list *held = NULL;
    uint64_t sent_at_ms = os_now_ms();
    if (kth_heartbeat(worker->client, &held) == KTH_ERR_SESSION) {
        worker_update_leases(worker, sent_at_ms, NULL);
    }
    kth_held_list_free(held);
}

/* ---- Control requests: kathikon workers quiet, kathikon workers stop ---- */

/* Periodically polls for the operator's control request (quiet or stop) and obeys it. The poll
 * keeps the session alive, so it replaces the heartbeat of an idle worker. */
static void poll_control_request(struct kth_worker *worker)
{
    int wish = KTH_WISH_NONE;
    bool heard = false;
    uint64_t now_ms = os_now_ms();
    if (worker->control_polled_ms == 0) {
        worker->control_polled_ms = now_ms; /* The worker has just started. */
    }
    uint32_t every_ms = worker_heartbeat_interval_ms(0, 0, worker->client->session_ttl_ms);
    if (now_ms < worker->control_polled_ms + every_ms) return;
    worker->control_polled_ms = now_ms;
    if (client_wish(worker->client, &wish, &heard) != KTH_OK) return;
    if (wish >= KTH_WISH_QUIET) worker_quiet(worker);
    if (wish >= KTH_WISH_STOP) kth_worker_stop(worker);
    worker_declare_again(worker);
    /* A worker that has stopped claiming never recovers the jobs of a lost claim response, so it
     * needs heartbeats to release those jobs. */
    (void)pthread_mutex_lock(&worker->lock);
    if (heard && worker->open == 0 && !atomic_load(&worker->quiet)) worker->beat_at_ms = now_ms;
    (void)pthread_mutex_unlock(&worker->lock);
}

/* ---- The thread ---- */

/* Waits for the next tick, or until there is a job to release. */
static void wait_tick(struct kth_worker *worker)
{
    uint64_t until_ms = os_now_ms() + WORKER_TICK_MS;
    (void)pthread_mutex_lock(&worker->lock);
    for (uint64_t now = os_now_ms(); now < until_ms; now = os_now_ms()) {
        if ((worker->over && worker->open == 0) || worker->releases.fresh) break;
        worker_wait(worker, (uint32_t)(until_ms - now));
    }
    (void)pthread_mutex_unlock(&worker->lock);
}

void *worker_maintenance_thread(void *argument)
{
    struct kth_worker *worker = argument;
    uint64_t progress_due_ms = 0;
    uint32_t progress_at = 0;
    for (;;) {
        if (progress_at == 0) wait_tick(worker);
        (void)worker_watchdog_reap(&worker->watchdog);
        send_releases(worker);
        end_overdue(worker);
        poll_control_request(worker);
        (void)pthread_mutex_lock(&worker->lock);
        bool over = worker->over && worker->open == 0;
        (void)pthread_mutex_unlock(&worker->lock);
        if (over) return NULL;
        if (atomic_exchange(&worker->has_orphans, false)) worker_release_orphans(worker);
        /* Send one report at a time, so that many reports do not delay the work above. */
        if (os_now_ms() >= progress_due_ms && !send_progress(worker, &progress_at)) {
            progress_at = 0;
            progress_due_ms = os_now_ms() + PROGRESS_MS;
        }
    }
}
