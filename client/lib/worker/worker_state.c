/* worker_state.c - Helpers for errors, logging, handler lookup, stopping and waiting. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/worker/worker_internal.h"
#include "rpc/client/os.h"

#define LOG_INTERVAL_MS 5000u /* Minimum interval between messages about an unreachable cluster. */

/* ---- Errors and logging ---- */

enum kth_status worker_fail(struct kth_worker *worker, enum kth_status status, const char *format,
                            ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(worker->error, sizeof worker->error, format, arguments);
    va_end(arguments);
    return status;
}

const char *kth_worker_error(const struct kth_worker *worker)
{
    return worker == NULL ? "the worker is NULL" : worker->error;
}

void worker_log(struct kth_worker *worker, const char *format, ...)
{
    char message[CLIENT_ERROR_SIZE + 128];
    va_list arguments;
    if (worker->listener == NULL) return;
    va_start(arguments, format);
    (void)vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    worker->listener(worker->listener_data, message);
}

void worker_log_throttled(struct kth_worker *worker, const char *call, const char *message)
{
    uint64_t now_ms = os_now_ms();
    uint64_t told_ms = atomic_load(&worker->logged_at_ms);
    if (told_ms != 0 && now_ms < told_ms + LOG_INTERVAL_MS) return;
    if (!atomic_compare_exchange_strong(&worker->logged_at_ms, &told_ms, now_ms)) return;
    worker_log(worker, "%s: %s", call, message);
}

/* ---- Handlers ---- */

static int compare_name(const void *name, const void *handler)
{
    return strcmp(name, ((const struct worker_handler *)handler)->name);
}

static const struct worker_handler *find_named(const struct kth_worker *worker, const char *name)
{
    return bsearch(name, worker->handlers, worker->handler_count, sizeof worker->handlers[0],
                   compare_name);
}

const struct worker_handler *worker_handler_find(const struct kth_worker *worker, const char *name)
{
    const struct worker_handler *named = find_named(worker, name);
    if (named != NULL) return named;
    return worker->others.run == NULL ? NULL : &worker->others;
}

/* ---- Stopping ---- */

void kth_worker_stop_within(struct kth_worker *worker, uint32_t grace_ms)
{
    if (worker == NULL) return;
    uint64_t by_ms = os_now_ms() + grace_ms;
    uint64_t before_ms = atomic_load(&worker->stop_by_ms);
    while (before_ms == 0 || by_ms < before_ms) {
        if (atomic_compare_exchange_weak(&worker->stop_by_ms, &before_ms, by_ms)) return;
    }
}

void kth_worker_stop(struct kth_worker *worker)
{
    if (worker != NULL) kth_worker_stop_within(worker, worker->grace_ms);
}

bool worker_is_stopping(const struct kth_worker *worker)
{
    return atomic_load(&worker->stop_by_ms) != 0;
}

void worker_quiet(struct kth_worker *worker)
{
    atomic_store(&worker->quiet, true);
}

void worker_limit_slots(struct kth_worker *worker, uint32_t slots)
{
    (void)pthread_mutex_lock(&worker->lock);
    if (worker->withheld == worker->concurrency) worker->end.idle_since_ms = os_now_ms();
    worker->withheld = worker->concurrency - slots;
    (void)pthread_cond_broadcast(&worker->changed);
    (void)pthread_mutex_unlock(&worker->lock);
}

/* ---- Waiting ---- */

void worker_wait(struct kth_worker *worker, uint32_t ms)
{
    const struct timespec until = os_time_of(os_now_ms() + ms);
    (void)pthread_cond_timedwait(&worker->changed, &worker->lock, &until);
}

void worker_pause(struct kth_worker *worker, uint32_t ms)
{
    uint64_t until_ms = os_now_ms() + ms;
    (void)pthread_mutex_lock(&worker->lock);
    for (uint64_t now = os_now_ms(); now < until_ms && !worker->over; now = os_now_ms()) {
        worker_wait(worker, (uint32_t)(until_ms - now));
    }
    (void)pthread_mutex_unlock(&worker->lock);
}

bool worker_is_retryable(enum kth_status status)
{
    return status == KTH_ERR_UNKNOWN || status == KTH_ERR_TIMEOUT || status == KTH_ERR_NOMEM ||
           status == KTH_ERR_UNAVAILABLE || status == KTH_ERR_OVERLOADED ||
           status == KTH_ERR_NOSPACE;
}
