/* worker.h - A multithreaded worker that claims jobs and runs a handler for each.
 *
 * kth_worker_run() claims one job per free thread and passes each job to the handler registered for
 * its task name (the job's `worker` field). A struct kth_task represents one running job. The
 * worker reports each job's outcome, and retries the report until the cluster responds. One
 * heartbeat renews all leases. The worker sends the next claim right after a report, without
 * waiting for the report's response, so a busy worker needs one round trip per job.
 *
 * A handler can check whether cancellation was requested and whether its lease is lost. A lease is
 * lost when the cluster reports that the worker no longer holds it, or when the lease expires while
 * no node is reachable. The worker then discards the outcome, because another worker may have the
 * job.
 *
 * Threads: handlers run concurrently on the worker's threads. Call the kth_task_...() functions on
 * the handler's thread. While the handler runs, other threads may call kth_task_cancelled(),
 * kth_task_lost() and kth_task_grace_ms(). During kth_worker_run(), the only worker functions that
 * may be called are kth_worker_stop() and kth_worker_stop_within(). Both are safe in signal
 * handlers.
 *
 * Processes: a worker belongs to the process that runs it. A child of fork() may close its copy of
 * the worker.
 *
 * Times are in milliseconds. Since 0.1.0. */
#ifndef KATHIKON_WORKER_H
#define KATHIKON_WORKER_H

#include <kathikon/checkpoint.h>
#include <kathikon/groups.h>
#include <kathikon/kathikon.h>

#ifdef __cplusplus
extern "C" {
#endif

struct kth_worker;
struct kth_task;

/* Runs one job. When the handler returns, the job is completed unless the handler called
 * kth_task_fail(), kth_task_snooze() or kth_task_release(), or learned of a stop from
 * kth_task_cancelled() or kth_task_lost(). If the handler exits its thread, the attempt fails and
 * the worker continues.
 *
 * If the process dies, its running attempts fail. They fail immediately if kathikon(1) is in the
 * PATH (see kth_worker_run()), and otherwise when their leases expire. In C++, exceptions must not
 * escape a handler. */
typedef void kth_handler(struct kth_task *task, void *data);

struct kth_worker_options {
    size_t size;               /* Set by kth_worker_options_init(). */
    const char *nodes;         /* See struct kth_client_options. */
    const char *name;          /* Shown to operators. NULL: the program's name. */
    const char *const *queues; /* NULL: "default". */
    const uint16_t *weights;   /* See struct kth_claim_options. NULL: strict order. */
    size_t queue_count;
    uint32_t concurrency; /* Number of concurrent handlers, at most 256. Default: 4. */
    uint32_t lease_ms;    /* 0: each job's own lease time. */
    uint32_t grace_ms;    /* How long handlers may keep running at shutdown. Default: 25,000. */
    const char *tls_ca;   /* For the three TLS files, see struct kth_client_options. */
    const char *tls_cert;
    const char *tls_key;
};

KTH_API void kth_worker_options_init(struct kth_worker_options *options);

/* Creates a worker without connecting. Names are copied. Returns the same codes as
 * kth_client_open(), and KTH_ERR_INVALID if an option is out of range or a queue name is invalid.
 * On error, *@error_out points to a message. @error_out may be NULL.
 *
 * The environment variable KATHIKON_SESSION_TTL_MS sets the timeout of the worker's session, from
 * 2,000 to 86,400,000 (default: 60,000). Any other nonempty value returns KTH_ERR_INVALID. */
KTH_API KTH_MUST enum kth_status kth_worker_open(const struct kth_worker_options *options,
                                                 struct kth_worker **worker_out,
                                                 const char **error_out);

/* Registers @handler for jobs with the task name @name. If @time_limit_ms is positive, an attempt
 * that takes longer fails and kth_task_lost() becomes true. A new thread then replaces the thread
 * that is still running the handler. The job keeps its lease until the handler returns, for at most
 * 30 s, so that the job's retry and its ordered group do not overlap with the handler.
 *
 * Without a fallback handler, the worker claims only the tasks that it has registered. If it still
 * gets another task's job, such as a grouped one, it requeues the job without using an attempt.
 *
 * Returns KTH_ERR_EXISTS if @name already has a handler, KTH_ERR_LIMIT if there are already 64
 * handlers, or KTH_ERR_INVALID if @name is empty or longer than 255 bytes. */
KTH_API KTH_MUST enum kth_status kth_worker_handle(struct kth_worker *worker, const char *name,
                                                   kth_handler *handler, void *data,
                                                   uint32_t time_limit_ms);

/* Registers @handler as the fallback for all task names without their own handler. Returns
 * KTH_ERR_EXISTS if there is already a fallback. Since 0.2.0. */
KTH_API KTH_MUST enum kth_status kth_worker_handle_others(struct kth_worker *worker,
                                                          kth_handler *handler, void *data,
                                                          uint32_t time_limit_ms);

/* Makes kth_worker_run() return after @jobs_max jobs, or after @idle_ms without a job. 0 disables
 * the respective limit. Time during which the cluster does not respond is not idle time. Call this function before kth_worker_run(). Since 0.2.0. */
KTH_API void kth_worker_end_after(struct kth_worker *worker, uint64_t jobs_max, uint64_t idle_ms);

/* Receives log messages during kth_worker_run(). The worker logs when no node responds (at most
 * every 5 s), when the cluster rejects a job's outcome, when a result is too large, and when a job has no handler. Several of
 * the worker's threads may call the listener concurrently. */
typedef void kth_worker_listener(void *data, const char *words);

/* Sets the listener. Call this function before kth_worker_run(). Since 0.2.0. */
KTH_API void kth_worker_listen(struct kth_worker *worker, kth_worker_listener *listener,
                               void *data);

/* Set the access token, like kth_client_set_token() and kth_client_set_token_file(). Call these
 * functions before kth_worker_run(). Since 0.2.0. */
KTH_API KTH_MUST enum kth_status kth_worker_set_token(struct kth_worker *worker, const char *token);
KTH_API KTH_MUST enum kth_status kth_worker_set_token_file(struct kth_worker *worker,
                                                           const char *path);

/* Runs jobs until kth_worker_stop() is called, then shuts down gracefully. The worker stops
 * claiming, waits up to grace_ms for running handlers, and requeues the remaining jobs so that
 * other workers can run them immediately. If the cluster is unreachable, the worker waits for it.
 * Call this function only once per worker.
 *
 * Returns KTH_OK if every handler has returned, or KTH_ERR_BUSY if some are still running and their
 * jobs were requeued. Returns KTH_ERR_VERSION, KTH_ERR_REFUSED or KTH_ERR_INVALID if the cluster
 * rejected the first claim, or rejected all claims for a minute. Returns KTH_ERR_NOMEM if a thread
 * cannot be created. Returns KTH_ERR_TIMEOUT if the number of handlers running past their time
 * limit reached `concurrency` and none of them returned within a minute.
 *
 * If kathikon(1) is in the PATH, this function starts it as a watchdog process. The watchdog fails
 * the worker's jobs if this process dies, and exits with the worker. To start the watchdog, the
 * library creates an intermediate child process, which exits immediately and is reaped by the
 * library. Setuid programs get no watchdog. */
KTH_API KTH_MUST enum kth_status kth_worker_run(struct kth_worker *worker);

/* Returns the error message of the last call, or "" if that call returned KTH_OK. Errors from
 * kth_worker_open() are not included. */
KTH_API const char *kth_worker_error(const struct kth_worker *worker);

/* Starts a graceful shutdown. Async-signal-safe. A worker that is waiting for jobs notices within a
 * second. */
KTH_API void kth_worker_stop(struct kth_worker *worker);

/* Starts a graceful shutdown with a grace period that ends @grace_ms from now. Later calls can only
 * shorten the period. With 0, running jobs are requeued immediately. Since 0.2.0. */
KTH_API void kth_worker_stop_within(struct kth_worker *worker, uint32_t grace_ms);

/* Waits for any handlers that are still running, ends the session and frees the worker. Does
 * nothing if @worker is NULL. */
KTH_API void kth_worker_close(struct kth_worker *worker);

/* Returns the job that the handler is running. The job is valid until the handler returns. */
KTH_API const struct kth_claimed *kth_task_job(const struct kth_task *task);

/* Returns true if cancellation of the job was requested. The handler should then stop soon. Once this
 * function has returned true, the job is cancelled even if the handler returns normally. */
KTH_API bool kth_task_cancelled(const struct kth_task *task);

/* Returns true if this worker has lost the job's lease. The handler should stop immediately. */
KTH_API bool kth_task_lost(const struct kth_task *task);

/* Returns the remaining grace period, or UINT32_MAX if the worker is not shutting down. Since
 * 0.2.0. */
KTH_API uint32_t kth_task_grace_ms(const struct kth_task *task);

/* Sets the job's result, which is copied. Returns KTH_ERR_TOO_LARGE if the result exceeds 64 KiB,
 * or KTH_ERR_NOMEM. The job is still completed after an error, with a marker that
 * kth_job_result_dropped() recognizes. */
KTH_API KTH_MUST enum kth_status kth_task_result(struct kth_task *task, const void *result,
                                                 size_t result_size);

/* Reports the job's progress. @percent is at most 100. @note may be NULL and is truncated to 255
 * bytes. The worker sends the latest report within about a second. */
KTH_API void kth_task_progress(struct kth_task *task, uint8_t percent, const char *note);

/* These functions save and load the job's checkpoint, like kth_checkpoint_save() and
 * kth_checkpoint_load(). They block until the cluster responds, and pass the message of an
 * error to the worker's listener. If a save finds that the lease is lost, kth_task_lost() becomes true. Since
 * 0.4.0. */
KTH_API KTH_MUST enum kth_status kth_task_save(struct kth_task *task, const void *data,
                                               size_t size);
KTH_API KTH_MUST enum kth_status kth_task_load(struct kth_task *task,
                                               struct kth_bytes **checkpoint_out);

/* Marks the attempt as failed. @reason may be NULL. It is copied and truncated to the length that
 * the cluster stores. @options may be NULL, and its reason field is ignored. A retry_in_ms above 10 years
 * is clamped. */
KTH_API void kth_task_fail(struct kth_task *task, const char *reason,
                           const struct kth_fail_options *options);

/* Requeues the job to run after @delay_ms, which is clamped to between 1 ms and 10 years. This does
 * not count as an attempt. */
KTH_API void kth_task_snooze(struct kth_task *task, uint64_t delay_ms);

/* Works like kth_task_snooze(), with the throttle and the reason of kth_snooze_with(). @reason is
 * copied. Since 0.11.0. */
KTH_API void kth_task_snooze_with(struct kth_task *task, uint64_t delay_ms,
                                  enum kth_throttle throttle, const char *reason);

/* Requeues the job for another worker because this worker cannot run it now. This does not count as
 * an attempt. The worker backs off, as with kth_task_back_off(). Since 0.2.0. */
KTH_API void kth_task_release(struct kth_task *task);

/* Reports a problem with this machine rather than with the job, such as a missing program. The
 * worker stops claiming for a second and then claims a single job as a probe. If that job's handler
 * also calls this function, the pause doubles, up to a minute. The backoff ends when a handler
 * returns without calling this function. The job's outcome is not affected. Since 0.2.0. */
KTH_API void kth_task_back_off(struct kth_task *task);

#ifdef __cplusplus
}
#endif

#endif
