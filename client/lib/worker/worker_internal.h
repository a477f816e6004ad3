/* worker_internal.h - State and functions shared by the parts of the worker.
 *
 * - worker.c creates, starts and shuts down the worker.
 * - worker_claim.c runs the claim loop, and starts the claimed jobs.
 * - worker_send.c sends claims, and open_claims.c decides how many claims overlap.
 * - worker_task.c runs handlers and reports their outcomes.
 * - worker_heartbeat.c renews leases.
 * - worker_declare.c tells the cluster which tasks have a handler.
 * - worker_maintenance.c handles time limits, progress, releases and control requests.
 * - worker_watchdog.c starts the watchdog process.
 * - worker_state.c has the shared helpers for errors, logging and waiting.
 *
 * In this directory a "task" is a struct kth_task, which tracks one job from the claim response
 * until the cluster acknowledges the outcome. The worker has `concurrency` handler slots. A slot is
 * freed as soon as the outcome is sent, and the next claim follows on the same connection. A busy
 * worker therefore needs one round trip per job.
 *
 * Fields marked "Locked" are protected by worker->lock. */
#ifndef KTH_CLIENT_LIB_WORKER_WORKER_INTERNAL_H
#define KTH_CLIENT_LIB_WORKER_WORKER_INTERNAL_H

#include <kathikon/worker.h>

#include <pthread.h>
#include <stdatomic.h>
#include <sys/types.h>

#include "client/lib/core/client.h"
#include "client/lib/core/dropped_result.h"
#include "client/lib/worker/open_claims.h"
#include "raft_fsm/base/limits.h"
#include "rpc/net/ring.h"

#define WORKER_CONCURRENCY_MAX 256u
#define WORKER_HANDLERS_MAX    64u
/* Each handler slot needs two tasks: one for the running job, and one for the previous job while
 * its outcome is being reported. */
#define WORKER_TASKS_MAX       (2 * WORKER_CONCURRENCY_MAX)
#define WORKER_TICK_MS         100u  /* Interval for checking leases and time limits. */
#define WORKER_RETRY_MS        200u  /* Retry delay while the cluster is unreachable. */
#define WORKER_FINAL_REPORT_MS 2000u /* Time for final reports after the grace period. */
/* The worker gives up after this long if the cluster keeps rejecting its requests, or if all of its
 * handlers stay hung. */
#define WORKER_GIVE_UP_MS        60000u
#define WORKER_OVERTIME_MS       30000u /* How long a job keeps its lease after its time limit. */
#define WORKER_REJECTED_RETRY_MS 5000u  /* Retry delay after a rejection. */

/* One claim response, shared by the tasks of its jobs. */
struct worker_jobs {
    struct kth_claimed_list *list;
    size_t users; /* Reference count. Locked. */
};

enum task_state {
    TASK_FREE,
    TASK_READY, /* Waiting for a thread. */
    TASK_RUNNING,
    TASK_ENDED, /* The handler has returned, and the outcome is being reported. */
};

enum task_outcome {
    OUTCOME_COMPLETE,
    OUTCOME_FAIL,
    OUTCOME_SNOOZE,
    OUTCOME_RELEASE,
};

/* One job that this worker holds. */
struct kth_task {
    struct kth_worker *worker;
    /* Locked. The task's job and start time change only while the state is TASK_FREE. */
    enum task_state state;
    struct ring in_state; /* Link in tasks_free or tasks_ready. Locked. */
    uint64_t number;      /* Changes each time the task is reused for a new job. */
    struct worker_jobs *jobs;
    const struct kth_claimed *job;
    uint64_t begun_at_ms;
    uint64_t due_at_ms;     /* The handler's deadline. 0: none. Locked. */
    uint32_t time_limit_ms; /* The handler's time limit. */
    bool overdue;           /* The handler exceeded its limit, so the attempt fails. Locked. */
    bool overdue_reported;  /* The cluster has acknowledged that failure. Locked. */
    uint64_t report_at_ms;  /* When that failure is reported. 0: at once. Locked. */
    bool leaves_slot; /* The handler's time is up, so another job may take its slot. Locked. */
    /* The handler is still running after its time limit, and no longer occupies a slot. Locked. */
    bool hangs;
    bool progress_new; /* There is unsent progress. Locked, like the next two fields. */
    uint8_t percent;
    char note[KTH_NOTE_MAX + 1];
    atomic_bool cancelled;
    atomic_bool saw_cancel; /* kth_task_cancelled() has returned true. */
    atomic_bool lost;
    /* Lease expiry by the local clock. Never later than the cluster's expiry. */
    atomic_uint_fast64_t lease_until_ms;

    /* Owned by the thread that runs the handler. */
    enum task_outcome outcome;
    bool backs_off; /* See kth_task_back_off(). */
    uint8_t *result;
    size_t result_size;
    char dropped[DROPPED_RESULT_SIZE]; /* The marker that replaces the result, or "". */
    uint64_t delay_ms;
    enum kth_throttle throttle;
    atomic_uint_fast64_t saves; /* Numbers the checkpoints. It keeps rising across jobs. */
    struct kth_fail_options fail;
    char reason[KTH_REASON_MAX + 1];
};

struct worker_handler {
    char name[KTH_WORKER_NAME_MAX + 1];
    kth_handler *run;
    void *data;
    uint32_t time_limit_ms;
};

/* A thread that runs handlers. If a handler exits the thread, a replacement reuses this struct. */
struct worker_thread {
    struct kth_worker *worker;
    pthread_t id; /* Locked. */
    /* The thread that this thread replaced. This thread must join it if `follows` is set. */
    pthread_t before;
    bool follows;
};

/* Jobs that the worker must release, kept until the cluster acknowledges each release. Heartbeats
 * renew all of the session's leases, so a forgotten lease would never expire. The worker does not
 * claim while this list is nonempty, so the list holds at most one job per task plus the jobs of
 * the open claims. */
struct worker_releases {
    size_t count;
    bool fresh; /* A job was added since the last attempt to send. */
    struct kth_held leases[WORKER_TASKS_MAX + OPEN_CLAIMS_MAX * KTH_CLAIM_COUNT_MAX];
};

/* Backoff state of a worker that cannot run jobs. See kth_task_back_off(). */
struct worker_backoff {
    uint32_t pause_ms; /* 0: not backing off. */
    uint64_t since_ms; /* When the pause was last increased. */
    uint64_t until_ms; /* Do not claim before this time. */
};

/* Limits at which the worker stops by itself. See kth_worker_end_after(). */
struct worker_limits {
    uint64_t jobs_max;
    uint64_t idle_ms;
    uint64_t begun; /* Number of jobs started. */
    /* When the last job ended or the last claim failed. 0 before the first claim. */
    uint64_t idle_since_ms;
    uint64_t empty_at_ms;     /* When the cluster last responded that it has no job. */
    uint64_t requeued_due_ms; /* See worker_requeue(). */
};

/* The watchdog process is `kathikon work --keeper`. Its standard input
 * is a packet socket, and each packet lists the ids of the worker's current sessions. A zero id
 * dismisses the watchdog. If the worker process exits without dismissing it, the watchdog fails the
 * jobs of those sessions. The watchdog finds the cluster through its environment. */
#define WORKER_WATCHDOG_FLAG "--keeper"
struct worker_watchdog {
    bool disabled;
    int socket; /* -1: there is no watchdog. */
    /* The watchdog's process group, which is the pid of the intermediate process that starts the
     * watchdog and then exits. The watchdog becomes a child of the worker process only if the
     * worker process adopts orphans, for example as PID 1. 0: there is no child left to reap. */
    pid_t group;
    size_t setting_count;
    char *settings[8]; /* Environment variables for the watchdog. */
    size_t sent_count;
    struct kth_id sent_ids[CLIENT_SESSIONS_MAX];
};

/* Long-poll time of one claim. The worker notices a stop request within this time. */
#define WORKER_WAIT_MS 1000u

/* The state of the claim loop. Any thread may send a claim, but only the loop's thread receives the
 * responses. */
struct worker_claimer {
    struct command_claim command; /* What all claims share, including the session's id. */
    struct waiter waiter;
    atomic_bool served;      /* A claim has succeeded. */
    uint64_t rejected_at_ms; /* When the cluster began to reject every claim, or 0. */
    bool may_send;           /* The loop holds the session. Locked, like the next two fields. */
    uint32_t in_flight;
    struct open_claims open;
    /* The requests of the open claims, in the same positions. */
    struct client_claim requests[OPEN_CLAIMS_MAX];
    struct call calls[OPEN_CLAIMS_MAX];
};

struct kth_worker {
    struct kth_client *client;
    struct worker_claimer claimer;
    struct worker_watchdog watchdog;
    struct fork_guard fork_guard; /* The process that runs the worker's threads. */
    pthread_mutex_t lock;
    pthread_cond_t ready;   /* Signaled when a task is ready for a thread. */
    pthread_cond_t closed;  /* Signaled when the heartbeat thread may exit. */
    pthread_cond_t changed; /* Signaled on any other change. */
    struct ring tasks_free;
    struct ring tasks_ready;         /* In FIFO order. */
    atomic_uint_fast64_t stop_by_ms; /* End of the grace period. 0: not stopping. */
    atomic_bool quiet;               /* See worker_quiet(). */
    bool over;                       /* Tells the threads to exit. Locked. */
    bool started;
    bool heartbeat_started; /* heartbeat_thread is running. */
    bool maintenance_started;
    _Atomic bool has_orphans; /* A heartbeat found leases for the maintenance thread to release. */
    bool weighted;
    uint32_t busy;       /* Slots in use. Locked. */
    uint32_t open;       /* Tasks that are not in TASK_FREE. Locked. */
    uint32_t hung;       /* Number of hung handlers. Locked, like the next field. */
    uint64_t hung_at_ms; /* When `hung` reached `hung_max`. */
    uint32_t hung_max;   /* The worker stops claiming at this many hung handlers. */
    uint32_t concurrency;
    uint32_t withheld;     /* Slots that must not claim. See worker_limit_slots(). Locked. */
    uint32_t thread_count; /* Exceeds `concurrency` after handlers have hung. Locked. */
    uint32_t lease_ms;
    uint32_t grace_ms;
    uint32_t lease_shortest_ms;      /* Shortest lease time among the tasks. Locked. */
    uint64_t task_number;            /* The last assigned task number. Locked. */
    struct worker_releases releases; /* Locked, like the next two fields. */
    struct worker_backoff backoff;
    struct worker_limits end;
    kth_worker_listener *listener; /* May be NULL. */
    void *listener_data;
    /* When the worker last logged that the cluster is unreachable. */
    atomic_uint_fast64_t logged_at_ms;
    uint64_t control_polled_ms; /* The last poll for control requests. Maintenance thread only. */
    uint64_t beat_at_ms;        /* When the last successful heartbeat was sent. Locked. */
    size_t handler_count;
    size_t queue_count;
    pthread_t heartbeat_thread;
    pthread_t maintenance_thread;
    uint16_t weights[KTH_CLAIM_QUEUES_MAX];
    const char *queues[KTH_CLAIM_QUEUES_MAX];
    char queue_names[KTH_CLAIM_QUEUES_MAX][KTH_QUEUE_NAME_MAX + 1];
    char error[CLIENT_ERROR_SIZE];                       /* See kth_worker_error(). */
    struct worker_handler handlers[WORKER_HANDLERS_MAX]; /* Sorted by name. */
    struct worker_handler others;   /* The fallback handler, if `run` is set. */
    struct kth_id declared_session; /* The last session that was sent the tasks. Locked. */
    bool must_declare_again;        /* The cluster could not store those tasks. Locked. */
    uint64_t unknown_logged_ms;     /* The last warning about a task without a handler. Locked. */
    struct worker_thread threads[2 * WORKER_CONCURRENCY_MAX];
    struct kth_task tasks[WORKER_TASKS_MAX]; /* Only 2 * concurrency are used. */
};

/* Sets the message for kth_worker_error() and returns @status. */
enum kth_status worker_fail(struct kth_worker *worker, enum kth_status status, const char *format,
                            ...) __attribute__((format(printf, 3, 4)));

/* Sends a log message to the listener, if there is one. */
void worker_log(struct kth_worker *worker, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Logs that @call failed, at most once every 5 s across all calls. */
void worker_log_throttled(struct kth_worker *worker, const char *call, const char *message);

bool worker_is_stopping(const struct kth_worker *worker);

/* Returns the handler for @name, the fallback handler, or NULL if there is neither. */
const struct worker_handler *worker_handler_find(const struct kth_worker *worker, const char *name);

/* Declares the tasks for @session, unless that was done or the worker has a fallback handler. */
enum kth_status worker_declare(struct kth_worker *worker, const struct kth_id *session);

/* Repeats a declaration that the cluster could not store, for example because it was full. */
void worker_declare_again(struct kth_worker *worker);

/* Starts another handler thread. Returns false on failure. The caller holds the lock. */
bool worker_add_thread(struct kth_worker *worker);

/* Runs the claim loop. Returns KTH_OK when the worker should stop, or an error if it cannot
 * continue. */
enum kth_status worker_claim(struct kth_worker *worker);

/* Returns how many jobs the worker may claim now, including those of its open claims. The caller
 * holds the lock. */
uint32_t worker_claimable_count(const struct kth_worker *worker);

/* Returns the session of all claims. */
struct client_session *worker_session(const struct kth_worker *worker);

/* Returns the long-poll time of @claim. */
uint32_t worker_claim_wait_ms(const struct kth_worker *worker, const struct open_claim *claim);

/* Sends a new @claim, or retries it with the same number and count. The caller holds the lock. */
void worker_send_claim(struct kth_worker *worker, const struct open_claim *claim);

/* Sends claims for the free slots while the claim loop waits for a response. The caller holds the
 * lock. */
void worker_claim_more(struct kth_worker *worker);

/* Stops claiming, but lets running jobs continue without starting the grace period. Thread-safe. */
void worker_quiet(struct kth_worker *worker);

/* Claims jobs only while fewer than @slots are busy. @slots is at most `concurrency`. Claims in flight
 * still start their jobs. Time with a limit of 0 is not idle time. Thread-safe. */
void worker_limit_slots(struct kth_worker *worker, uint32_t slots);

/* Releases the job without a backoff, or snoozes it if @delay_ms is not 0. The job does not count
 * toward jobs_max, and the worker is not idle before the job is due. */
void worker_requeue(struct kth_task *task, uint64_t delay_ms);

/* Lets another job take the slot of a handler that has enforced its own time limit. */
void worker_leave_slot(struct kth_task *task);

/* Replace the task's result with the marker of a dropped result, and log the cause. */
void worker_drop_result(struct kth_task *task, const char *cause);
void worker_drop_large_result(struct kth_task *task, uint64_t size);

/* Drops a reference to @jobs, and frees @jobs if that was the last reference. */
void worker_jobs_unref(struct kth_worker *worker, struct worker_jobs *jobs);

/* Frees @task for another job. */
void worker_free_task(struct kth_worker *worker, struct kth_task *task);

/* Applies a heartbeat response to the tasks that started before @sent_at_ms. A task whose lease is
 * listed in @held gets a new expiry time, and every other such task is marked as lost. If @held is
 * NULL, all of these tasks are lost. Sorts @held. */
void worker_update_leases(struct kth_worker *worker, uint64_t sent_at_ms,
                          struct kth_held_list *held);

/* Returns the heartbeat interval for @open tasks whose shortest lease is @lease_shortest_ms. */
uint32_t worker_heartbeat_interval_ms(uint32_t open, uint32_t lease_shortest_ms,
                                      uint32_t session_ttl_ms);

/* Runs the heartbeat thread, which renews leases. */
void *worker_heartbeat_thread(void *argument);

/* Runs the maintenance thread, which sends all other background requests. */
void *worker_maintenance_thread(void *argument);

/* Returns true if a report that ended with @status should be retried. The lease token ensures that
 * the report counts only once. */
bool worker_is_retryable(enum kth_status status);

/* Queues @job for release, so that another worker can run it. The caller holds the lock. */
void worker_queue_release(struct kth_worker *worker, const struct kth_claimed *job);

/* Sends an extra heartbeat, and releases the leases that no claim returned (see claimed_set.h). */
void worker_release_orphans(struct kth_worker *worker);

/* Prepares the watchdog's environment from the worker's @options. */
void worker_watchdog_init(struct worker_watchdog *watchdog,
                          const struct kth_worker_options *options);

/* Starts the watchdog if the CLI is installed and can be spawned. Without a watchdog, a dead
 * worker's jobs wait until their leases expire. */
void worker_watchdog_start(struct kth_worker *worker);

/* Sends the current session ids to the watchdog. Call this before handlers receive a claim's
 * jobs. */
void worker_watchdog_update(struct kth_worker *worker);

/* Tells the watchdog to exit without failing any job. */
void worker_watchdog_dismiss(struct worker_watchdog *watchdog);

/* Reaps exited children, and returns true if none is left. Called by the maintenance thread, and
 * later by the thread that closes the worker. */
bool worker_watchdog_reap(struct worker_watchdog *watchdog);

/* Closes the socket and reaps all children. Pass false for @mine in a child of fork(), because the
 * watchdog belongs to the parent. */
void worker_watchdog_release(struct worker_watchdog *watchdog, bool mine);

/* Waits up to @ms for worker->changed. The caller holds the lock. */
void worker_wait(struct kth_worker *worker, uint32_t ms);

/* Sleeps for @ms, or until the worker is closed. */
void worker_pause(struct kth_worker *worker, uint32_t ms);

#endif
