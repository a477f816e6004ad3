/* worker_claim.c - The worker's claim loop, which claims one job for each free handler slot. */
#include <stdlib.h>

#include "client/lib/core/lists.h"
#include "client/lib/worker/worker_internal.h"
#include "rpc/client/os.h"

/* Frees the slots of handlers that are still running after their attempt timed out. A hung handler
 * keeps its thread, so a new thread takes over the slot. No thread is added once the number of hung
 * handlers reaches `hung_max`, because the worker then stops claiming. The caller holds the
 * lock. */
static void free_hung_slots(struct kth_worker *worker)
{
    for (uint32_t i = 0; i < 2 * worker->concurrency; i++) {
        struct kth_task *task = &worker->tasks[i];
        uint32_t hung = worker->hung + 1;
        if (task->state != TASK_RUNNING || !task->leaves_slot) continue;
        bool wanted = hung < worker->hung_max && worker->thread_count < 2 * worker->concurrency &&
                      worker->thread_count - hung < worker->concurrency;
        if (wanted && !worker_add_thread(worker)) break; /* Retry later. */
        if (hung == worker->hung_max) worker->hung_at_ms = os_now_ms();
        worker->hung = hung;
        worker->busy--;
        task->hangs = true;
        task->state = TASK_ENDED;
    }
}

/* Returns true if all slots have been hung for WORKER_GIVE_UP_MS. The caller holds the lock. */
static bool is_stuck(const struct kth_worker *worker)
{
    return worker->hung >= worker->hung_max && worker->open == worker->hung &&
           os_now_ms() >= worker->hung_at_ms + WORKER_GIVE_UP_MS;
}

/* Returns true if the worker has reached its job limit or idle limit. The caller holds the lock. */
static bool is_finished(const struct kth_worker *worker)
{
    const struct worker_limits *end = &worker->end;
    if (worker->open > 0 || worker->releases.count > 0) return false;
    if (end->jobs_max != 0 && end->begun >= end->jobs_max) return true;
    uint64_t since_ms = end->idle_since_ms;
    if (end->idle_ms == 0 || since_ms == 0) return false;
    if (worker->withheld == worker->concurrency && !atomic_load(&worker->quiet)) return false;
    if (since_ms < worker->backoff.until_ms) since_ms = worker->backoff.until_ms;
    if (since_ms < end->requeued_due_ms) since_ms = end->requeued_due_ms;
    /* Only the cluster can confirm that there is no job, unless the worker has stopped claiming. */
    uint64_t idle_until_ms = atomic_load(&worker->quiet) ? os_now_ms() : end->empty_at_ms;
    return idle_until_ms >= since_ms + end->idle_ms;
}

/* Waits for a free slot. Returns false if the worker should stop, and sets
 * *@stuck_out if hung handlers are the reason. */
static bool wait_free(struct kth_worker *worker, bool *stuck_out)
{
    uint32_t count = 0;
    bool stuck = false;
    (void)pthread_mutex_lock(&worker->lock);
    while (count == 0 && !stuck && !worker_is_stopping(worker) && !is_finished(worker)) {
        free_hung_slots(worker);
        count = worker_claimable_count(worker);
        stuck = is_stuck(worker);
        if (count == 0 && !stuck) worker_wait(worker, WORKER_RETRY_MS);
    }
    (void)pthread_mutex_unlock(&worker->lock);
    *stuck_out = stuck;
    return count > 0;
}

/* Assigns a claimed job to a free task and wakes a handler thread. The caller holds the lock. */
static void begin_task(struct kth_worker *worker, struct worker_jobs *jobs, size_t index,
                       uint64_t sent_at_ms)
{
    struct kth_task *task = RING_OWNER(worker->tasks_free.next, struct kth_task, in_state);
    const struct kth_claimed *job = &jobs->list->jobs[index];
    struct worker_backoff *backoff = &worker->backoff;
    jobs->users++;
    task->number = ++worker->task_number;
    task->jobs = jobs;
    task->job = job;
    task->begun_at_ms = os_now_ms();
    task->due_at_ms = 0;
    task->outcome = OUTCOME_COMPLETE;
    task->backs_off = false;
    task->overdue = false;
    task->overdue_reported = false;
    task->leaves_slot = false;
    task->hangs = false;
    task->progress_new = false;
    atomic_store(&task->cancelled, false);
    atomic_store(&task->saw_cancel, false);
    atomic_store(&task->lost, false);
    atomic_store(&task->lease_until_ms, sent_at_ms + job->lease_ms);
    task->state = TASK_READY;
    ring_remove(&task->in_state);
    ring_add(&worker->tasks_ready, &task->in_state);
    worker->busy++;
    worker->open++;
    worker->end.begun++;
    if (backoff->pause_ms > 0) backoff->until_ms = task->begun_at_ms + backoff->pause_ms;
    if (job->lease_ms < worker->lease_shortest_ms || worker->open == 1) {
        worker->lease_shortest_ms = job->lease_ms;
    }
    (void)pthread_cond_signal(&worker->ready);
}

/* Starts a job, or releases it if the worker has stopped claiming or no slot is free. */
static void begin_or_release(struct kth_worker *worker, struct worker_jobs *jobs, size_t index,
                             uint64_t sent_at_ms)
{
    (void)pthread_mutex_lock(&worker->lock);
    if (!ring_is_empty(&worker->tasks_free) && worker->busy < worker->concurrency &&
        !worker_is_stopping(worker) && !atomic_load(&worker->quiet)) {
        begin_task(worker, jobs, index, sent_at_ms);
    } else {
        worker_queue_release(worker, &jobs->list->jobs[index]);
    }
    (void)pthread_mutex_unlock(&worker->lock);
}

static void take_jobs(struct kth_worker *worker, struct kth_claimed_list *list, uint64_t sent_at_ms)
{
    struct worker_jobs *jobs = calloc(1, sizeof *jobs);
    worker_watchdog_update(worker);
    if (jobs == NULL) {
        (void)pthread_mutex_lock(&worker->lock);
        for (size_t i = 0; i < list->count; i++) {
            worker_queue_release(worker, &list->jobs[i]);
        }
        (void)pthread_mutex_unlock(&worker->lock);
        kth_claimed_list_free(list);
        return;
    }
    *jobs = (struct worker_jobs){.list = list, .users = 1};
    for (size_t i = 0; i < list->count; i++) {
        begin_or_release(worker, jobs, i, sent_at_ms);
    }
    worker_jobs_unref(worker, jobs);
}

/* Updates the idle timer after a claim, whose @list is NULL if the claim failed. The timer starts
 * at the first claim, and starts again after each failure.
 *
 * The leader holds a claim for @wait_ms if there is no job. An empty response that comes much earlier
 * means that the leader has snoozed jobs whose args are lost, and other jobs may be ready. */
static void update_idle(struct kth_worker *worker, const struct kth_claimed_list *list,
                        uint64_t sent_at_ms, uint32_t wait_ms)
{
    struct worker_limits *end = &worker->end;
    (void)pthread_mutex_lock(&worker->lock);
    if (end->idle_since_ms == 0) end->idle_since_ms = sent_at_ms;
    if (list == NULL || (list->count == 0 && os_now_ms() - sent_at_ms < wait_ms / 2)) {
        end->idle_since_ms = os_now_ms();
    } else if (list->count == 0) {
        end->empty_at_ms = os_now_ms();
    }
    (void)pthread_mutex_unlock(&worker->lock);
}

static bool is_rejection(enum kth_status status)
{
    return status == KTH_ERR_VERSION || status == KTH_ERR_REFUSED || status == KTH_ERR_INVALID ||
           status == KTH_ERR_MISUSE;
}

/* Waits after a rejected claim and returns true if the worker should retry. If an earlier claim
 * succeeded, the worker retries for WORKER_GIVE_UP_MS, because its access token may be
 * rotated or its permission restored. */
static bool wait_after_rejection(struct kth_worker *worker)
{
    struct worker_claimer *claimer = &worker->claimer;
    uint64_t now_ms = os_now_ms();
    if (claimer->rejected_at_ms == 0) claimer->rejected_at_ms = now_ms;
    if (!claimer->served || now_ms >= claimer->rejected_at_ms + WORKER_GIVE_UP_MS) return false;
    worker_log_throttled(worker, "claim", kth_client_error(worker->client));
    uint64_t until_ms = now_ms + WORKER_REJECTED_RETRY_MS;
    while (os_now_ms() < until_ms && !worker_is_stopping(worker)) {
        worker_pause(worker, WORKER_RETRY_MS);
    }
    return true;
}

/* ---- Claims in flight ---- */

/* Starts the jobs that a finished @call returned for @claim, and returns the call's status. */
static enum kth_status receive(struct kth_worker *worker, const struct open_claim *claim,
                               const struct call *call, size_t *jobs_out)
{
    struct kth_client *client = worker->client;
    struct kth_claimed_list *list = NULL;
    if (call->status != KTH_OK) return client_fail(client, call->status, "%s", call->message);
    enum kth_status status = list_read(call->body, &list_claimed, &list);
    if (status != KTH_OK) {
        return client_decode_status(client, status, list_claimed.what, list_claimed.allocation);
    }
    shared_engine_lock(&client->engine);
    claimed_set_add(&worker_session(worker)->claimed_jobs, list, os_now_ms());
    shared_engine_unlock(&client->engine);
    worker->claimer.served = true;
    worker->claimer.rejected_at_ms = 0;
    *jobs_out = list->count;
    update_idle(worker, list, claim->begun_at_ms, worker_claim_wait_ms(worker, claim));
    take_jobs(worker, list, claim->begun_at_ms);
    return KTH_OK;
}

/* Runs a round of claims, which lasts until no claim is in flight. Returns the last failure. After a
 * failure no new claim starts, and the next round retries the failed claims. */
static enum kth_status run_round(struct kth_worker *worker)
{
    struct worker_claimer *claimer = &worker->claimer;
    enum kth_status failure = KTH_OK;
    (void)pthread_mutex_lock(&worker->lock);
    if (!kth_id_equal(&claimer->command.session, &worker_session(worker)->id)) {
        claimer->command.session = worker_session(worker)->id;
        claimer->open = (struct open_claims){.count = 0};
    }
    for (size_t i = 0; i < OPEN_CLAIMS_MAX; i++) {
        if (claimer->open.of[i].number != 0) worker_send_claim(worker, &claimer->open.of[i]);
    }
    claimer->may_send = true;
    worker_claim_more(worker);
    while (claimer->in_flight > 0) {
        size_t jobs = 0;
        (void)pthread_mutex_unlock(&worker->lock);
        struct call *call = shared_engine_take(&worker->client->engine, &claimer->waiter);
        struct open_claim *claim = &claimer->open.of[call - claimer->calls];
        enum kth_status status = receive(worker, claim, call, &jobs);
        call_release(call);
        (void)pthread_mutex_lock(&worker->lock);
        if (status == KTH_OK) {
            open_claims_finish(&claimer->open, claim, jobs);
        } else {
            failure = status;
            claimer->may_send = false;
        }
        if (--claimer->in_flight == 0) break;
        free_hung_slots(worker);
        worker_claim_more(worker);
    }
    claimer->may_send = false;
    (void)pthread_mutex_unlock(&worker->lock);
    return failure;
}

/* Runs a round while holding the session, so that no heartbeat takes the jobs of a claim in flight
 * for orphans. */
static enum kth_status claim_with_session(struct kth_worker *worker)
{
    struct kth_client *client = worker->client;
    struct client_session *session = worker_session(worker);
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    shared_engine_lock(&client->engine);
    bool is_taken = session->busy;
    session->busy = true;
    shared_engine_unlock(&client->engine);
    if (is_taken) { /* A heartbeat is opening the session or releasing orphans. */
        worker_pause(worker, WORKER_RETRY_MS);
        return KTH_OK;
    }
    enum kth_status status =
        client_session_open(client, session, client_deadline_ms(client, WORKER_WAIT_MS));
    if (status == KTH_OK) status = worker_declare(worker, &session->id);
    if (status == KTH_OK) status = run_round(worker);
    if (status == KTH_ERR_SESSION) client_session_forget(client, session);
    client_session_release(client, session);
    return status;
}

/* Repeats a heartbeat that could not release its orphans. A worker with a free slot always has a claim
 * in flight, so the heartbeat thread alone would renew those leases forever. */
static void release_orphans(struct kth_worker *worker)
{
    shared_engine_lock(&worker->client->engine);
    bool is_due = atomic_exchange(&worker_session(worker)->may_have_orphans, false);
    shared_engine_unlock(&worker->client->engine);
    /* The retry of a failed claim may still return the jobs. */
    if (is_due && worker->claimer.open.count == 0) worker_release_orphans(worker);
}

static enum kth_status claim_until_stopped(struct kth_worker *worker)
{
    bool stuck = false;
    while (wait_free(worker, &stuck)) {
        release_orphans(worker);
        enum kth_status status = claim_with_session(worker);
        if (status == KTH_OK) continue;
        update_idle(worker, NULL, 0, 0);
        if (status == KTH_ERR_SESSION) {
            worker_update_leases(worker, os_now_ms(), NULL);
        } else if (!is_rejection(status)) {
            worker_log_throttled(worker, "claim", kth_client_error(worker->client));
            worker_pause(worker, WORKER_RETRY_MS);
        } else if (!wait_after_rejection(worker)) {
            return worker_fail(worker, status, "%s", kth_client_error(worker->client));
        }
    }
    if (!stuck) return KTH_OK;
    return worker_fail(worker, KTH_ERR_TIMEOUT,
                       "the worker stopped, because all handlers have exceeded their time "
                       "limit and have not returned; restart the process");
}

enum kth_status worker_claim(struct kth_worker *worker)
{
    struct kth_claim_options options;
    const char *why = NULL;
    kth_claim_options_init(&options);
    options.queues = worker->queues;
    options.queue_count = worker->queue_count;
    if (worker->weighted) options.weights = worker->weights;
    options.lease_ms = worker->lease_ms;
    enum kth_status status = client_claim_read(&options, &worker->claimer.command, &why);
    if (status != KTH_OK) return worker_fail(worker, status, "%s", why);
    waiter_init(&worker->claimer.waiter);
    status = claim_until_stopped(worker);
    waiter_release(&worker->claimer.waiter);
    return status;
}
