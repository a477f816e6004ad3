/* kathikon.h - Client library for Kathikon, a replicated job queue.
 *
 * A handle connects to a cluster through any of its nodes. It finds the leader, follows failovers,
 * and retries each call with jittered backoff until the call's deadline. Retries are safe because
 * calls are idempotent: an enqueue carries the job id, a claim carries a sequence number, and every
 * call that finishes a job carries the lease token. If a call's outcome is unknown at its deadline,
 * the call returns KTH_ERR_UNKNOWN. You can repeat it later with the same job id or lease token.
 *
 * Threads: any number of threads may share a handle. Their calls are pipelined on one connection. A
 * handle starts a thread only to resolve a host name. Close a handle only when no thread is using
 * it. No call is a cancellation point.
 *
 * Processes: after fork(), the child must open its own handle. Calls on a handle that the parent
 * has used return KTH_ERR_MISUSE in the child. The child may close that handle without affecting
 * the parent.
 *
 * Ownership: free each returned struct kth_..._list with its _free() function, which accepts NULL.
 * The strings and bytes in a list live as long as the list. The library keeps no pointers to
 * arguments.
 *
 * Errors: every call returns a status code. kth_client_error() returns the message for the calling
 * thread's last error.
 *
 * Pagination: pass a NULL cursor for the first page, then the cursor of the previous page.
 *
 * Times are in milliseconds since the Unix epoch, and durations are in milliseconds. All names are
 * UTF-8. Since 0.1.0. */
#ifndef KATHIKON_KATHIKON_H
#define KATHIKON_KATHIKON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <kathikon/job.h>
#include <kathikon/job_id.h>
#include <kathikon/queue_settings.h>
#include <kathikon/status.h>

#ifdef __cplusplus
extern "C" {
#endif

#if defined(__GNUC__)
#define KTH_API  __attribute__((visibility("default")))
#define KTH_MUST __attribute__((warn_unused_result))
#else
#define KTH_API
#define KTH_MUST
#endif

#define KTH_VERSION "0.12.0~dev"

struct kth_client;

struct kth_client_options {
    size_t size; /* Set by kth_client_options_init(). */
    /* "host:port,host:port,..." or "kathikon://host:port,...". The default port is 7600. NULL: the
     * KATHIKON_NODES environment variable, or 127.0.0.1:7600 if it is unset. */
    const char *nodes;
    uint32_t timeout_ms; /* Default deadline of a call. Default: 30,000. */
    /* Time limit for connecting to one node. The handshake then gets the same limit again. Default:
     * 2,000. If several nodes are listed, the limit is capped at half the time until the deadline
     * of the pending calls, which leaves time to try another node. */
    uint32_t connect_timeout_ms;
    const char *name;        /* Shown in session lists and logs. NULL: the program's name. */
    uint32_t session_ttl_ms; /* Session timeout. 0: 60,000. */
    /* Paths of PEM files. tls_ca is the certificate of the cluster's certificate authority (CA). If
     * it is set, connections use TLS and nodes must present certificates signed by that CA.
     * tls_cert and tls_key identify the client to nodes that require client certificates. NULL: the
     * KATHIKON_TLS_CA, KATHIKON_TLS_CERT and KATHIKON_TLS_KEY environment variables, if set. A new
     * connection rereads the files if they have changed. */
    const char *tls_ca;
    const char *tls_cert;
    const char *tls_key;
};

KTH_API void kth_client_options_init(struct kth_client_options *options);

/* Creates a handle. The handle does not connect until its first call.
 *
 * Returns KTH_ERR_INVALID if @options->nodes or the access token in the environment is malformed,
 * KTH_ERR_IO if a file cannot be read, or KTH_ERR_NOMEM. On error, *@error_out points to a message
 * in static or thread-local memory. @error_out may be NULL. */
KTH_API KTH_MUST enum kth_status kth_client_open(const struct kth_client_options *options,
                                                 struct kth_client **client_out,
                                                 const char **error_out);

/* Ends the handle's sessions, closes its connections and frees it. Jobs that the handle still holds
 * are requeued immediately. Blocks for at most @timeout_ms. Does nothing if @client is NULL. */
KTH_API void kth_client_close(struct kth_client *client, uint32_t timeout_ms);

/* Returns the error message of this thread's last call, or "" if that call succeeded or used
 * another handle. The string is valid until the thread's next call. */
KTH_API const char *kth_client_error(const struct kth_client *client);

/* Sets the timeout of all later calls on this handle, in all threads. 0 restores the timeout that
 * the handle was opened with. */
KTH_API void kth_client_set_timeout(struct kth_client *client, uint32_t timeout_ms);

/* Enables or disables stale reads. When they are enabled, the first reachable node answers
 * kth_get(), kth_list(), kth_queues(), kth_sessions() and kth_stats() immediately from its local
 * state, which may lag behind the leader's. Stale reads also let kth_backup() use a node that was
 * fenced off by a forced recovery. */
KTH_API void kth_client_set_stale(struct kth_client *client, bool stale);

/* Sets the access token ("kth_...") for all later connections, so call this function before any
 * other. By default the token comes from the KATHIKON_TOKEN environment variable, or else from the
 * file named by KATHIKON_TOKEN_FILE. If there is no token, or @token is NULL, the client acts as
 * the `anonymous` user. Returns KTH_ERR_INVALID if @token is malformed. Since 0.2.0. */
KTH_API KTH_MUST enum kth_status kth_client_set_token(struct kth_client *client, const char *token);

/* Sets the file from which the access token is read. The file is read for each connection, so you
 * can rotate the token while the program runs. Returns KTH_ERR_IO if the file cannot be read. Since
 * 0.2.0. */
KTH_API KTH_MUST enum kth_status kth_client_set_token_file(struct kth_client *client,
                                                           const char *path);

/* Enables spooling, so that kth_enqueue() and kth_enqueue_many() keep working while the cluster is
 * unreachable or full. During such an outage, both functions write each job durably to a file in
 * the directory @folder and set the job's status to KTH_ERR_SPOOLED. `kathikon relay --spool`
 * creates the directory and later enqueues each spooled job once. Until then, a job that depends on
 * a spooled job, or is ordered after one in its queue, is spooled too. If that write fails, the
 * job's status is KTH_ERR_UNAVAILABLE.
 *
 * Call this function before other threads use the handle. Jobs that belong to a batch are never
 * spooled. A spooled job's schedule_in_ms counts from the start of the enqueue call. If a file was
 * written but could not be made durable, the enqueue returns KTH_ERR_UNKNOWN; repeat it with the
 * same job id. Returns KTH_ERR_IO if the directory does not exist or is not writable. Since
 * 0.3.0. */
KTH_API KTH_MUST enum kth_status kth_client_set_spool(struct kth_client *client,
                                                      const char *folder);

/* Generates a new id. Ids are UUIDv7, so they sort by creation time. */
KTH_API void kth_id_new(struct kth_id *id_out);

/* Derives an id from the idempotency key @key, so that repeating a call with the same key creates
 * no second job or batch. The HTTP API and the other packages derive the same id. Surrounding
 * whitespace is ignored. Returns KTH_ERR_INVALID unless the key is 1 to 255 bytes long. Since
 * 0.4.0. */
KTH_API KTH_MUST enum kth_status kth_id_from_key(const char *key, struct kth_id *id_out);

/* --- Enqueuing --- */

#define KTH_AFTER 64

/* What happens to a job if one of its dependencies is discarded or cancelled. */
enum kth_if_failed {
    KTH_IF_FAILED_CANCEL = 0, /* The job is cancelled until the dependency is retried. */
    KTH_IF_FAILED_RUN = 1,    /* The job runs anyway. */
    /* The job waits for the dependency to be retried, and is cancelled if the dependency is
     * removed. */
    KTH_IF_FAILED_WAIT = 2
};

struct kth_new_job {
    size_t size; /* Set by kth_new_job_init(). */
    /* If zero, the library generates an id and stores it here before sending. If another team uses
     * the id, a successful enqueue replaces it with the scoped id under which the job is stored. */
    struct kth_id id;
    const char *queue;  /* NULL: "default". */
    const char *worker; /* The task name. Required. */
    const void *args;
    size_t args_size;        /* At most 1 MiB. */
    uint16_t priority;       /* Jobs with higher priority run first. */
    uint16_t max_attempts;   /* 0: the queue's setting, or else 20 (65,535 if ordered). */
    uint32_t lease_ms;       /* 0: the queue's setting, 30,000 by default. */
    uint64_t schedule_at_ms; /* When to run. Overrides schedule_in_ms. 0: not set. */
    uint64_t schedule_in_ms; /* Delay before running. 0: no delay. */
    /* Labels to search by. They are shown with the job and never interpreted. */
    const char *const *tags; /* At most 16 tags of 1 to 64 bytes each. */
    size_t tag_count;
    const void *meta; /* Arbitrary bytes. */
    size_t meta_size; /* At most 4 KiB. */
    /* Only one job of a task can hold a unique key at a time. A holder that is discarded, cancelled
     * or in a dead-letter queue yields the key, unless the key is timed and the holder has a
     * checkpoint. At most 255 bytes. NULL: none. */
    const char *unique_key;
    /* How long the job holds its unique key if unique_until is KTH_UNIQUE_SPAN. Removing the job
     * frees the key early. */
    uint64_t unique_ms;
    int unique_until; /* enum kth_unique_until. Default: KTH_UNIQUE_DONE. */
    /* Run this job instead of the key's holder, if the holder is in the same queue. A holder with a
     * KTH_UNIQUE_SPAN key must not have started. If the holder is running or has a checkpoint, this
     * job waits and then runs too. A replaced job is cancelled, unless a batch or a dependent waits
     * for it, in which case it takes this job's outcome. This job must not wait for the holder. A
     * job that was claimed and then retried manually gives up a KTH_UNIQUE_START key instead, and
     * both jobs run. */
    bool unique_replace;
    uint8_t if_failed; /* What happens if a job in `after` fails (enum kth_if_failed). */
    /* Dependencies: up to KTH_AFTER jobs that must complete before this job can be claimed. The
     * enqueue fails with KTH_ERR_NOT_FOUND if a dependency never existed, was removed without
     * completing, or was removed more than 10 minutes ago. */
    const struct kth_id *after;
    size_t after_count;
    struct kth_id batch; /* The batch that the job joins. Zero: none. */
    /* A closed batch accepts new jobs only from a worker that is running one of the batch's
     * members. To add a job to a closed batch, give the running member's id and lease token here.
     * With the id and lease token of any running job, a job or batch can also exceed the cluster's
     * size limits, so set both fields whenever a handler enqueues.
     * All jobs in one call must name the same member. Zero: none. */
    struct kth_id member;
    uint64_t member_token;
    /* Output fields. */
    /* KTH_OK if the job was created, KTH_ERR_EXISTS if it was already stored, or an error. */
    enum kth_status status;
    uint8_t state; /* enum kth_job_state. 0 if the job was rejected, or finished and was removed. */
    /* Set after KTH_ERR_DUPLICATE to the id of the job that holds the unique key. `state` then
     * describes that job. */
    struct kth_id holder;
    char error[128]; /* Error message if the job was rejected. */
};

KTH_API void kth_new_job_init(struct kth_new_job *job);

/* Enqueues one job. Returns KTH_OK once a majority of nodes have written the job to disk.
 * job->status then shows whether the job already existed.
 *
 * Returns KTH_ERR_CONFLICT if the id belongs to a job with different content. Returns
 * KTH_ERR_DUPLICATE if another job, job->holder, has the unique key. Nothing is stored then, except
 * for a batch's member, which waits for a holder outside its batch. The cluster
 * can also reject the job with KTH_ERR_INVALID, KTH_ERR_LIMIT (jobs_max or waiting_max), KTH_ERR_MEMORY
 * (state_max), KTH_ERR_QUEUES or KTH_ERR_NOSPACE. After KTH_ERR_UNKNOWN, call again with the same
 * job. */
KTH_API KTH_MUST enum kth_status kth_enqueue(struct kth_client *client, struct kth_new_job *job);

/* Enqueues many jobs, using as many requests as the limits require. Each job gets its own status,
 * and a rejected job does not affect the others.
 *
 * Returns KTH_OK if the cluster responded for every job. After any other code, jobs without a
 * response have the status KTH_ERR_UNKNOWN, so call again with the same array. If the cluster
 * rejects a whole request for lack of capacity or permission, each job in that request gets the
 * request's error code. */
KTH_API KTH_MUST enum kth_status kth_enqueue_many(struct kth_client *client,
                                                  struct kth_new_job *jobs, size_t count);

/* --- Claiming and finishing jobs --- */

struct kth_claim_options {
    size_t size;
    const char *const *queues; /* NULL: "default". */
    size_t queue_count;        /* At most 64. */
    /* One weight per queue, up to 1000. Jobs are claimed in proportion to the weights, so no queue
     * starves. A queue with weight 0 is served only when the others are empty. NULL: serve the
     * queues in strict order. */
    const uint16_t *weights;
    uint32_t count_max; /* Maximum number of jobs to claim. 0 means one job. */
    uint32_t lease_ms;  /* 0: each job's own lease time. */
    uint32_t wait_ms;   /* How long to wait if no job is available. 0: do not wait. */
};

KTH_API void kth_claim_options_init(struct kth_claim_options *options);

struct kth_claimed {
    struct kth_id id;
    uint64_t token;
    uint32_t lease_ms;
    uint32_t attempt;
    uint16_t max_attempts;
    uint16_t priority;
    uint64_t inserted_at_ms;
    uint64_t scheduled_at_ms;
    struct kth_id batch; /* The job's batch. Zero: none. */
    const char *queue;   /* NUL-terminated. */
    const char *worker;  /* The task name, NUL-terminated. */
    const void *args;    /* Followed by a NUL that args_size does not count. */
    size_t args_size;
    const void *meta; /* The job's metadata, followed by a NUL that meta_size does not count. */
    size_t meta_size;
    /* KTH_OK, or KTH_ERR_CORRUPT if the stored arguments are damaged. In that case args is
     * empty, and you should fail the job permanently. */
    enum kth_status status;
};

struct kth_claimed_list {
    size_t count;
    struct kth_claimed *jobs;
};

/* Claims up to count_max jobs. The list is empty if no job becomes available in time. The first
 * claim opens a session. Up to 64 threads can claim concurrently, each with its own session.
 * Further threads wait for a free session and get KTH_ERR_TIMEOUT if none becomes free.
 *
 * Returns KTH_ERR_SESSION if the session expired because the handle was idle for longer than its
 * TTL and its leases. The next claim then opens a new session. After
 * KTH_ERR_UNKNOWN, jobs may have been leased. The next claim from any thread receives those jobs,
 * even if that claim names other queues. If you call kth_heartbeat() before the next claim, the
 * jobs are requeued instead. */
KTH_API KTH_MUST enum kth_status kth_claim(struct kth_client *client,
                                           const struct kth_claim_options *options,
                                           struct kth_claimed_list **list_out);
KTH_API void kth_claimed_list_free(struct kth_claimed_list *list);

/* Marks a job as completed. @result may be NULL and is limited to 64 KiB. Repeating the call with
 * the same lease token returns the same status. Returns KTH_ERR_FENCED if the lease is lost. In
 * that case discard the work, because another worker may have the job. */
KTH_API KTH_MUST enum kth_status kth_complete(struct kth_client *client, const struct kth_id *id,
                                              uint64_t token, const void *result,
                                              size_t result_size);

struct kth_done {
    struct kth_id id;
    uint64_t token;
    const void *result;
    size_t result_size;
    enum kth_status status; /* Output. */
};

/* Marks many jobs as completed, using as many requests as the limits require. Each job gets its own
 * status. Returns KTH_OK if the cluster responded for every job. Otherwise, call again with the
 * same array. */
KTH_API KTH_MUST enum kth_status kth_complete_many(struct kth_client *client, struct kth_done *done,
                                                   size_t count);

struct kth_fail_options {
    size_t size;
    const char *reason;  /* UTF-8, truncated to 4 KiB. */
    bool permanent;      /* Discard the job instead of retrying it. */
    bool confirm_cancel; /* Mark the job cancelled, in response to a cancellation request. */
    bool retry_in_set;   /* Use retry_in_ms instead of the backoff. */
    uint64_t retry_in_ms;
};

KTH_API void kth_fail_options_init(struct kth_fail_options *options);
/* Reports a failed attempt. Sets *@state_out to the job's new state: retryable, discarded or
 * cancelled. @state_out may be NULL. */
KTH_API KTH_MUST enum kth_status kth_fail(struct kth_client *client, const struct kth_id *id,
                                          uint64_t token, const struct kth_fail_options *options,
                                          uint8_t *state_out);

/* Requeues a job to run after @delay_ms, which must be positive. This does not count as an
 * attempt. */
KTH_API KTH_MUST enum kth_status kth_snooze(struct kth_client *client, const struct kth_id *id,
                                            uint64_t token, uint64_t delay_ms);

/* Which other jobs a snooze keeps from starting. */
enum kth_throttle {
    KTH_THROTTLE_NONE = 0,
    KTH_THROTTLE_GROUP = 1, /* The jobs of the job's group. */
    KTH_THROTTLE_QUEUE = 2, /* All jobs of the job's queue. */
};

/* Works like kth_snooze(), and also throttles the job's group or queue, which then starts no job
 * during the delay. A throttle lasts from one second to one hour, and a job's fourth throttle in a row
 * has no effect. @reason may be NULL. It is truncated to 255 bytes, and explains the job until its next
 * claim. Since 0.11.0. */
KTH_API KTH_MUST enum kth_status kth_snooze_with(struct kth_client *client, const struct kth_id *id,
                                                 uint64_t token, uint64_t delay_ms,
                                                 enum kth_throttle throttle, const char *reason);

/* Requeues a job to run immediately. This does not count as an attempt. */
KTH_API KTH_MUST enum kth_status kth_release(struct kth_client *client, const struct kth_id *id,
                                             uint64_t token);

/* Renews a lease so that it expires @lease_ms from now. 0 means the job's own lease time. */
KTH_API KTH_MUST enum kth_status kth_extend(struct kth_client *client, const struct kth_id *id,
                                            uint64_t token, uint32_t lease_ms);

/* Reports progress, which is shown while the job runs, and renews the job's lease. @percent is at
 * most 100. @note is at most 255 bytes and may be NULL. */
KTH_API KTH_MUST enum kth_status kth_progress(struct kth_client *client, const struct kth_id *id,
                                              uint64_t token, uint8_t percent, const char *note);

struct kth_held {
    struct kth_id id;
    uint64_t token;
    bool cancel_requested;
};

struct kth_held_list {
    size_t count;
    /* All leases that the handle holds. Any lease that is not listed has been lost. */
    struct kth_held *leases;
};

/* Renews all of the handle's leases, whichever thread claimed them. If the response to a claim was
 * lost, that claim's jobs are requeued for other workers instead. Returns KTH_ERR_SESSION if all of
 * the handle's sessions have ended, which means that every lease is lost. */
KTH_API KTH_MUST enum kth_status kth_heartbeat(struct kth_client *client,
                                               struct kth_held_list **list_out);
KTH_API void kth_held_list_free(struct kth_held_list *list);

/* A control request from an operator to a worker. A higher value implies the lower values, so
 * "stop" implies "quiet". */
enum kth_wish {
    KTH_WISH_NONE = 0,
    KTH_WISH_QUIET = 1, /* Stop claiming, and finish the running jobs. */
    KTH_WISH_STOP = 2   /* Shut down gracefully, as after SIGTERM. */
};

/* Fetches the operator's control request for this handle and stores it in *@wish_out as an enum
 * kth_wish. A program that calls kth_claim() directly should call this function every 20 s, even
 * while busy. The call keeps the session alive but renews no leases.
 *
 * The result is KTH_WISH_NONE before the first claim. Returns KTH_ERR_SESSION if a session has
 * ended and lost its leases. Since 0.2.0. */
KTH_API KTH_MUST enum kth_status kth_wish(struct kth_client *client, int *wish_out);

/* --- Managing and inspecting jobs and queues --- */

/* Cancels a job. If the job is running, returns KTH_ERR_EXECUTING unless @request is true. With
 * @request, the call succeeds and the worker learns of the cancellation request at its next
 * heartbeat. A job that another job's failure has stopped no longer resumes. The call is idempotent.
 *
 * Sets *@state_out to the job's new state, unless @state_out is NULL. Returns KTH_ERR_STATE if the
 * job is completed or discarded, or KTH_ERR_NOT_FOUND. */
KTH_API KTH_MUST enum kth_status kth_cancel(struct kth_client *client, const struct kth_id *id,
                                            bool request, uint8_t *state_out);

/* Makes a retryable, discarded or cancelled job available immediately, even if a dependency has
 * failed or the job has expired, and resumes the jobs that its failure has stopped. A finished job
 * waits again for its unfinished dependencies, and takes the outcome of a job that holds its unique
 * key. Its attempt count is reset unless @keep_attempts is true. A job that is available, or that
 * waits after a retry, is left unchanged, so the call is idempotent.
 *
 * Returns KTH_ERR_EXECUTING if the job is running, KTH_ERR_STATE if it is scheduled, completed or
 * replaced, or KTH_ERR_NOT_FOUND. Returns KTH_ERR_DUPLICATE for a schedule's job or an SQS message
 * whose unique key another job holds. The error message names that job. */
KTH_API KTH_MUST enum kth_status kth_retry(struct kth_client *client, const struct kth_id *id,
                                           bool keep_attempts, uint8_t *state_out);

/* Enqueues a copy of the finished job @of, with the same arguments, options and settings. The
 * original is unchanged, and kth_job_rerun_of() links the copy to it. *@id_inout is the copy's id,
 * which the library generates if it is zero. Repeating the call with the same id does not create a
 * second copy. @state_out may be NULL.
 *
 * Returns KTH_ERR_EXECUTING or KTH_ERR_STATE if the original has not finished. Can also return
 * KTH_ERR_NOT_FOUND, KTH_ERR_DUPLICATE or KTH_ERR_LIMIT. */
KTH_API KTH_MUST enum kth_status kth_rerun(struct kth_client *client, const struct kth_id *of,
                                           struct kth_id *id_inout, uint8_t *state_out);

/* Deletes a finished job. The cluster remembers its id for another 10 minutes. Returns
 * KTH_ERR_EXECUTING or KTH_ERR_STATE if the job has not finished. Returns KTH_ERR_NOT_FOUND if the
 * job does not exist or was already removed some other way. */
KTH_API KTH_MUST enum kth_status kth_delete(struct kth_client *client, const struct kth_id *id);

struct kth_change {
    size_t size; /* Set by kth_change_init(). */
    bool priority_set;
    uint16_t priority;
    bool schedule_set;
    uint64_t schedule_at_ms; /* 0 or a past time makes the job claimable immediately. */
    const char *queue;       /* Created if it does not exist. NULL: unchanged. */
};

KTH_API void kth_change_init(struct kth_change *change);

/* Changes the priority, scheduled time or queue of a waiting job. The job is placed after any
 * waiting jobs with the same queue, priority and time. Repeating the same change has no effect.
 *
 * Returns KTH_ERR_EXECUTING if the job is running, KTH_ERR_STATE if it has finished, or
 * KTH_ERR_NOT_FOUND. Returns KTH_ERR_QUEUES or KTH_ERR_MEMORY if a new queue cannot be created. */
KTH_API KTH_MUST enum kth_status kth_change_job(struct kth_client *client, const struct kth_id *id,
                                                const struct kth_change *change,
                                                uint8_t *state_out);

/* Fetches one job. Free it with kth_job_free(). Compressed arguments are decompressed. If they are
 * damaged and cannot be decompressed, args holds the compressed bytes and args_raw is nonzero. */
KTH_API KTH_MUST enum kth_status kth_get(struct kth_client *client, const struct kth_id *id,
                                         struct kth_job **job_out);
KTH_API void kth_job_free(struct kth_job *job);

/* Stores the id of the job's batch in *@batch_out. Returns false if the job is not in a batch. */
KTH_API bool kth_job_batch(const struct kth_job *job, struct kth_id *batch_out);

/* Stores the ids of the job's dependencies in @ids_out and returns their number. @if_failed_out may
 * be NULL. */
KTH_API size_t kth_job_after(const struct kth_job *job, struct kth_id ids_out[KTH_AFTER],
                             uint8_t *if_failed_out);

struct kth_job_list {
    size_t count;
    struct kth_job *jobs; /* The jobs' arguments and results are omitted. */
    char *cursor;         /* Cursor for the next page. NULL on the last page. */
};

/* Lists one page of the jobs in @queue that are in @state. @cursor is NULL for the first page, and
 * the previous page's cursor after that. */
KTH_API KTH_MUST enum kth_status kth_list(struct kth_client *client, const char *queue, int state,
                                          uint32_t limit, const char *cursor,
                                          struct kth_job_list **list_out);

struct kth_job_filter {
    const char *queue;  /* NULL: "default". */
    int state;          /* enum kth_job_state. */
    const char *worker; /* Task name. NULL: any. */
    const char *tag;    /* NULL: any. */
};

/* Lists one page of the jobs that match @filter. The cluster scans at most 20,000 jobs per page, so
 * a page may be short or even empty and still have a cursor. */
KTH_API KTH_MUST enum kth_status kth_find(struct kth_client *client,
                                          const struct kth_job_filter *filter, uint32_t limit,
                                          const char *cursor, struct kth_job_list **list_out);
KTH_API void kth_job_list_free(struct kth_job_list *list);

/* Selects discarded jobs. A field that is NULL or 0 matches every job. */
struct kth_dead_filter {
    const char *queue;
    const char *worker;
    const char *error; /* Substring of the last error. At most 255 bytes. */
    uint64_t from_ms;  /* Discarded at or after this time. */
    uint64_t to_ms;    /* Discarded before this time. */
};

/* Lists one page of the dead-letter set: the discarded jobs that match @filter, oldest first. A
 * NULL filter matches all of them. Free the page with kth_job_list_free(). A page may be short or
 * even empty and still have a cursor. */
KTH_API KTH_MUST enum kth_status kth_dead_list(struct kth_client *client,
                                               const struct kth_dead_filter *filter, uint32_t limit,
                                               const char *cursor, struct kth_job_list **list_out);

#define KTH_DEAD_RETRY  1
#define KTH_DEAD_DELETE 2

struct kth_dead_run {
    size_t size; /* Set by kth_dead_run_init(). */
    int action;  /* KTH_DEAD_RETRY or KTH_DEAD_DELETE. */
    bool keep_attempts;
    uint32_t limit; /* Jobs per call, from 1 to 1000. Default: 1000. */
    struct kth_dead_filter filter;
    /* Where the previous call stopped. Zero before the first call. */
    uint64_t mark;
    uint8_t cursor[64];
    uint32_t cursor_size;
    /* Output fields. */
    uint32_t done; /* Number of jobs that this call handled. */
    bool more;     /* If true, call again with the same struct. */
};

KTH_API void kth_dead_run_init(struct kth_dead_run *run);

/* Retries or deletes the matching discarded jobs, at most @run->limit per call. Call again while
 * @run->more is set. Each job is handled only once, because jobs discarded after the first call are
 * skipped. That includes retried jobs that fail again. */
KTH_API KTH_MUST enum kth_status kth_dead_run(struct kth_client *client, struct kth_dead_run *run);

struct kth_queue {
    const char *name;
    uint64_t counts[KTH_JOB_STATE_COUNT]; /* Indexed by enum kth_job_state. */
    /* When the job at the head of the queue began to wait. 0: no job is claimable. */
    uint64_t oldest_available_ms;
};

struct kth_queue_list {
    size_t count;
    struct kth_queue *queues; /* Sorted by name. */
    char *cursor;
};

/* Lists one page of at most 1000 queues. @cursor is NULL or the previous page's cursor.
 *
 * If the cluster has more than 10,000 queues, an empty queue without settings is removed one day
 * after its last job was removed. The next enqueue recreates the queue. */
KTH_API KTH_MUST enum kth_status kth_queues(struct kth_client *client, uint32_t limit,
                                            const char *cursor, struct kth_queue_list **list_out);
KTH_API void kth_queue_list_free(struct kth_queue_list *list);

struct kth_queue_info {
    struct kth_queue queue;
    struct kth_queue_settings settings;
    /* How many more jobs the rate limit allows workers to claim now. UINT32_MAX: no limit. */
    uint32_t rate_left;
};

/* Fetches one queue with its settings. Free it with kth_queue_info_free(). Returns
 * KTH_ERR_NOT_FOUND if the queue does not exist. */
KTH_API KTH_MUST enum kth_status kth_queue(struct kth_client *client, const char *queue,
                                           struct kth_queue_info **info_out);

/* Updates the settings selected by @mask, a combination of the KTH_QUEUE_* flags, and creates the
 * queue if necessary. The lease time and attempt limit apply only to jobs enqueued afterwards. All
 * other settings apply immediately.
 *
 * Sets *@info_out to the updated queue, unless @info_out is NULL. After KTH_ERR_INVALID, the error
 * message names the field and its limit. */
KTH_API KTH_MUST enum kth_status kth_queue_set(struct kth_client *client, const char *queue,
                                               uint32_t mask,
                                               const struct kth_queue_settings *settings,
                                               struct kth_queue_info **info_out);
KTH_API void kth_queue_info_free(struct kth_queue_info *info);

/* Pauses a queue and records the user, time and reason in a note. @reason is one line of up to
 * 200 bytes, or NULL. */
KTH_API KTH_MUST enum kth_status kth_queue_pause(struct kth_client *client, const char *queue,
                                                 const char *reason,
                                                 struct kth_queue_info **info_out);

struct kth_queue_note {
    uint64_t since_at_ms; /* When the queue was paused. 0: there is no note. */
    char by[65];          /* The user, or "" if the client was not authenticated. */
    char reason[201];
};

/* Fetches the note that records who paused a queue, when and why. Returns KTH_ERR_NOT_FOUND if the
 * queue does not exist. */
KTH_API KTH_MUST enum kth_status kth_queue_paused(struct kth_client *client, const char *queue,
                                                  struct kth_queue_note *note_out);

struct kth_queue_rules {
    /* An enqueue fails with KTH_ERR_LIMIT while the queue has this many scheduled, available and
     * retryable jobs. 0: no limit. */
    uint32_t waiting_max;
    /* A job that fails with at least this many attempts moves to dead_letter_queue instead of being
     * retried. Set both fields, or set them to 0 and "" for no dead-letter queue. */
    uint16_t dead_letter_after;
    char dead_letter_queue[130];
};

#define KTH_RULE_DEAD_LETTER 1u /* dead_letter_queue and dead_letter_after */
#define KTH_RULE_WAITING_MAX 2u

/* Fetches a queue's dead-letter rule and its limit on waiting jobs. Returns KTH_ERR_NOT_FOUND if the
 * queue does not exist. Since 0.4.0. */
KTH_API KTH_MUST enum kth_status kth_queue_rules(struct kth_client *client, const char *queue,
                                                 struct kth_queue_rules *rules_out);

/* Changes the rules that @mask selects (KTH_RULE_DEAD_LETTER, KTH_RULE_WAITING_MAX or both), and
 * creates the queue if necessary. A dead-letter rule needs permission to enqueue to the dead-letter
 * queue. Since 0.4.0. */
KTH_API KTH_MUST enum kth_status kth_queue_set_rules(struct kth_client *client, const char *queue,
                                                     uint32_t mask,
                                                     const struct kth_queue_rules *rules);

/* Moves the waiting jobs of the dead-letter queue @queue to the queue @to, and resets their attempt
 * counts. If @to is NULL, each job returns to the queue from which a dead-letter rule moved it, and
 * other jobs stay. Sends as many requests as needed, and handles at most as many jobs as were waiting
 * at the start.
 *
 * Adds the number of moved jobs to *@moved_inout, even on failure. Call again to continue after a
 * failure. Since 0.4.0. */
KTH_API KTH_MUST enum kth_status kth_queue_redrive(struct kth_client *client, const char *queue,
                                                   const char *to, uint64_t *moved_inout);

/* Deletes a queue and its settings. Returns KTH_ERR_NOT_EMPTY if the queue has any jobs, including
 * finished ones. */
KTH_API KTH_MUST enum kth_status kth_queue_delete(struct kth_client *client, const char *queue);

struct kth_purge {
    size_t size;    /* Set by kth_purge_init(). */
    int state;      /* Any enum kth_job_state except executing. */
    uint32_t limit; /* Jobs per call, from 1 to 1000. Default: 1000. */
    /* When purging finished jobs, remove only those that finished before this time. 0: no time
     * limit. */
    uint64_t before_ms;
    uint64_t mark; /* 0 before the first call. Do not change it between calls. */
    /* Output fields. */
    uint32_t removed; /* Number of jobs that this call removed. */
    uint64_t left; /* Number of jobs still in `state`, including jobs added since the first call. */
    bool more;     /* If true, call again with the same struct. */
};

KTH_API void kth_purge_init(struct kth_purge *purge);

/* Removes a queue's jobs in one state, oldest first. If the queue has scheduled jobs that wait for
 * other jobs, the scheduled jobs go newest first instead, so that none starts. Purging a waiting job
 * cancels it, and a purge of waiting jobs also gives up the queue's stopped jobs. Call again with the
 * same struct while @purge->more is set. Jobs that enter the state after the first call are skipped.
 * Returns KTH_ERR_EXECUTING for the executing state, or KTH_ERR_NOT_FOUND if the queue does not
 * exist. */
KTH_API KTH_MUST enum kth_status kth_queue_purge(struct kth_client *client, const char *queue,
                                                 struct kth_purge *purge);

/* --- Waiting for jobs and following events --- */

/* Waits up to @wait_ms for a job to be completed, cancelled or discarded. The wait continues across
 * failovers. On success, *@job_out is the job with its result. Free it with kth_job_free().
 *
 * Returns KTH_ERR_TIMEOUT if the job has not finished. Returns KTH_ERR_NOT_FOUND if the job never
 * existed or has been removed. */
KTH_API KTH_MUST enum kth_status kth_wait(struct kth_client *client, const struct kth_id *id,
                                          uint32_t wait_ms, struct kth_job **job_out);

/* Returns true if the job has completed, but its worker could not store the result. The job's
 * `result` is then a JSON object with the cause, so call this function before you read a result.
 * Since 0.11.0. */
KTH_API bool kth_job_result_dropped(const struct kth_job *job);

#define KTH_EVENTS_NOW UINT64_MAX

struct kth_events_options {
    size_t size;
    /* Where to start: the cursor of the previous event list, KTH_EVENTS_NOW, or 0 for the oldest
     * retained event. */
    uint64_t cursor;
    uint32_t limit;    /* Maximum number of events per list. 0: 1,000. */
    uint32_t wait_ms;  /* How long to wait if there is no event. 0: do not wait. */
    const char *queue; /* Only events in this queue. NULL: any. */
    int state;         /* Only transitions to this state. 0: any. */
    struct kth_id job; /* Only events of this job. Zero: any. */
};

KTH_API void kth_events_options_init(struct kth_events_options *options);

struct kth_event {
    uint64_t seq; /* Cluster-wide sequence number, without gaps. */
    uint64_t at_ms;
    struct kth_id job;
    const char *queue; /* "" if the queue has since been deleted. */
    uint8_t event;     /* enum kth_job_event. */
    uint8_t from;      /* enum kth_job_state, or 0 for a new job. */
    uint8_t to;
};

struct kth_event_list {
    /* Can be 0 even if wait_ms has not elapsed. In that case, call again with `cursor`. */
    size_t count;
    struct kth_event *events;
    uint64_t cursor; /* Cursor for the next call. */
};

/* Fetches the job events after a cursor, oldest first. The cluster retains the last 262,144 events.
 * A cursor stays valid while its events are retained, even across a failover. For at-least-once
 * delivery, resume from the cursor of the last list that you processed.
 *
 * Returns KTH_ERR_BEHIND if the next events are no longer retained, and moves @options->cursor to
 * the oldest retained event. */
KTH_API KTH_MUST enum kth_status kth_events(struct kth_client *client,
                                            struct kth_events_options *options,
                                            struct kth_event_list **list_out);
KTH_API void kth_event_list_free(struct kth_event_list *list);

/* --- Schedules (cron jobs) --- */

/* What a schedule does about occurrences that it missed by more than a minute. */
enum kth_missed {
    KTH_MISSED_SKIP = 0, /* Create no jobs. */
    KTH_MISSED_ONCE = 1, /* Create one job, for the latest occurrence. */
    KTH_MISSED_ALL = 2   /* Create a job for each of the latest 100 occurrences. */
};

struct kth_new_schedule {
    size_t size;            /* Set by kth_new_schedule_init(). */
    const char *name;       /* 1 to 128 bytes of [A-Za-z0-9._:/-]. */
    const char *cron;       /* Five cron fields, a name such as @daily, or "@every 90s". */
    const char *zone;       /* Time zone, such as "Europe/Berlin". NULL: UTC. */
    uint8_t missed;         /* enum kth_missed. Default: KTH_MISSED_ONCE. */
    bool skip_overlap;      /* Skip an occurrence if the previous job has not finished. */
    struct kth_new_job job; /* Job template. Its id, times, batch and output fields are ignored. */
};

KTH_API void kth_new_schedule_init(struct kth_new_schedule *schedule);

/* Creates or updates a schedule. The call is idempotent. Sets *@changed_out to whether anything
 * changed, unless @changed_out is NULL.
 *
 * Returns KTH_ERR_INVALID if a field is out of range, the cron expression is malformed or never
 * matches, or the node does not know the time zone. The error message identifies the problem.
 * Returns KTH_ERR_SCHEDULES if there are already 10,000 schedules. */
KTH_API KTH_MUST enum kth_status kth_schedule_set(struct kth_client *client,
                                                  const struct kth_new_schedule *schedule,
                                                  bool *changed_out);

/* Deletes a schedule but keeps the jobs that it created. Returns KTH_ERR_NOT_FOUND if the schedule
 * does not exist. */
KTH_API KTH_MUST enum kth_status kth_schedule_delete(struct kth_client *client, const char *name);

/* Pauses or resumes a schedule. A paused schedule creates no jobs and does not catch up when it is
 * resumed. */
KTH_API KTH_MUST enum kth_status kth_schedule_pause(struct kth_client *client, const char *name,
                                                    bool paused);

/* Enqueues a schedule's job now, even if the schedule is paused. *@id_inout is the job's id, which
 * the library generates if it is zero. Repeating the call with the same id does not create a second
 * job. @state_out may be NULL. */
KTH_API KTH_MUST enum kth_status kth_schedule_run(struct kth_client *client, const char *name,
                                                  struct kth_id *id_inout, uint8_t *state_out);

/* Returns the name of the schedule that created a job from a claim or kth_task_job(), or NULL. The
 * string lives as long as the job's other strings. Unless @occurrence_ms_out is NULL, it receives the
 * time for which the schedule was due, even if the job is late, or 0. */
KTH_API const char *kth_claimed_schedule(const struct kth_claimed *job,
                                         uint64_t *occurrence_ms_out);

#define KTH_SCHEDULE_PAST 16

struct kth_schedule_past {
    uint64_t occurrence_ms; /* When the occurrence was due. 0: run manually. */
    uint64_t at_ms;         /* When the leader handled the occurrence. */
    struct kth_id job;      /* Zero if no job was created. */
    uint32_t missed;        /* Number of missed occurrences, if `outcome` is "missed". */
    uint8_t outcome;        /* See kth_schedule_outcome_text(). */
};

/* Returns a static English name for @outcome, such as "ran" or "missed". Never returns NULL. */
KTH_API const char *kth_schedule_outcome_text(int outcome);

#define KTH_NEVER UINT64_MAX

struct kth_schedule {
    const char *name;
    const char *cron;
    const char *zone;
    uint8_t missed;
    bool skip_overlap;
    bool paused;
    uint64_t created_at_ms;
    uint64_t changed_at_ms;
    /* Time of the next occurrence, or KTH_NEVER. 0 if the schedule is paused or the leader has not
     * computed the time yet. */
    uint64_t due_at_ms;
    uint64_t jobs; /* Number of jobs created so far. */
    const char *queue;
    const char *worker;
    struct kth_bytes args;    /* Omitted by kth_schedules(). */
    struct kth_bytes options; /* Tags, metadata and unique key, as in struct kth_job. */
    uint16_t priority;
    uint16_t max_attempts; /* 0 here or in lease_ms means the queue's default. */
    uint32_t lease_ms;
    uint32_t past_count;
    struct kth_schedule_past past[KTH_SCHEDULE_PAST]; /* Oldest first. */
};

struct kth_schedule_list {
    size_t count;
    struct kth_schedule *schedules; /* Sorted by name. */
    char *cursor;                   /* Cursor for the next page. NULL on the last page. */
};

/* Lists one page of schedules, without their arguments. @cursor is NULL or the previous page's
 * cursor. */
KTH_API KTH_MUST enum kth_status kth_schedules(struct kth_client *client, uint32_t limit,
                                               const char *cursor,
                                               struct kth_schedule_list **list_out);

/* Fetches one schedule with its arguments, as a one-element list. Returns KTH_ERR_NOT_FOUND if the
 * schedule does not exist. */
KTH_API KTH_MUST enum kth_status kth_schedule(struct kth_client *client, const char *name,
                                              struct kth_schedule_list **list_out);
KTH_API void kth_schedule_list_free(struct kth_schedule_list *list);

/* --- Worker sessions --- */

/* A session represents a handle that claims jobs. A handle has several sessions if its threads
 * claim concurrently. */
struct kth_session {
    struct kth_id id;
    uint64_t number; /* Increases with each new session. Job histories refer to it. */
    const char *name;
    const char *host;
    uint32_t pid;
    uint32_t ttl_ms; /* The session expires after this long without contact. */
    uint32_t leases; /* Number of jobs that the session holds. */
    uint64_t opened_at_ms;
};

struct kth_session_list {
    size_t count;
    struct kth_session *sessions; /* Oldest first. */
    char *cursor;                 /* Cursor for the next page. NULL on the last page. */
};

/* Lists one page of at most 1000 open sessions. */
KTH_API KTH_MUST enum kth_status kth_sessions(struct kth_client *client, uint32_t limit,
                                              const char *cursor,
                                              struct kth_session_list **list_out);
KTH_API void kth_session_list_free(struct kth_session_list *list);

/* Returns the control request (enum kth_wish) of the session at @index in a list from
 * kth_sessions(). Since 0.2.0. */
KTH_API int kth_session_wish(const struct kth_session_list *list, size_t index);

/* Sends the control request @wish (enum kth_wish) to a session's worker, which receives it within
 * 20 s. A control request cannot be withdrawn. Sets *@wish_out to the request now in effect, unless
 * @wish_out is NULL.
 *
 * Returns KTH_ERR_SESSION if the session does not exist or has ended. Since 0.2.0. */
KTH_API KTH_MUST enum kth_status
kth_session_steer(struct kth_client *client, const struct kth_id *session, int wish, int *wish_out);

/* --- Batches: groups of jobs, with a callback job that runs when all have finished --- */

/* The batch outcome that triggers the callback job. */
enum kth_batch_when {
    KTH_BATCH_WHEN_ENDED = 0, /* Success or failure. */
    KTH_BATCH_WHEN_SUCCEEDED = 1,
    KTH_BATCH_WHEN_FAILED = 2,
    /* Only for a new batch: KTH_BATCH_WHEN_SUCCEEDED. A batch that is opened again also keeps
     * KTH_BATCH_WHEN_ENDED. Since 0.11.0. */
    KTH_BATCH_WHEN_DEFAULT = 3
};

/* Returns the static string "ended", "succeeded" (also for the default) or "failed". Never returns
 * NULL. */
KTH_API const char *kth_batch_when_text(int when);

struct kth_new_batch {
    size_t size; /* Set by kth_new_batch_init(). */
    /* If zero, the library generates an id and stores it here before sending. If another team uses
     * the id, opening the batch replaces it with the scoped id under which the batch is stored. */
    struct kth_id id;
    const char *note; /* Description of at most 255 bytes. NULL: none. */
    uint32_t need;    /* Number of members that must complete for the batch to succeed. 0: all. */
    /* The callback job, which is enqueued if the batch finishes with the outcome given by `when`.
     * Leave its `worker` NULL for no callback job. Its id, times, batch and output fields are
     * ignored. */
    struct kth_new_job job;
    /* The parent batch, for nesting. This batch and its callback job become members of the parent.
     * Zero: none. */
    struct kth_id outer;
    struct kth_id member; /* Needed if the parent batch is closed. See struct kth_new_job. */
    uint64_t member_token;
    /* enum kth_batch_when. By default, the callback job runs only after success, and a failed batch
     * stores the job as cancelled until retries make the batch succeed. */
    uint8_t when;
};

KTH_API void kth_new_batch_init(struct kth_new_batch *batch);

/* Opens a batch. Until the batch is closed, any number of enqueue calls can add jobs by setting
 * their `batch` field. The call is idempotent.
 *
 * Returns KTH_ERR_CONFLICT if the id belongs to a different batch, or KTH_ERR_BATCHES if there are
 * already 100,000 batches. Returns KTH_ERR_LIMIT if the cluster has no capacity for the callback
 * job, or KTH_ERR_INVALID if batches are nested more than 8 deep. Returns KTH_ERR_STATE if the parent
 * batch is closed, or KTH_ERR_NOT_FOUND if it does not exist. */
KTH_API KTH_MUST enum kth_status kth_batch_open(struct kth_client *client,
                                                struct kth_new_batch *batch);

/* Opens a batch like kth_batch_open(), except that the batch waits for failed members to be
 * retried. When a member fails, the batch remains unfinished instead of failing, and it succeeds
 * once the retried members complete. The batch fails only when so many failed members have been
 * removed that success is impossible. Since 0.3.0. */
KTH_API KTH_MUST enum kth_status kth_batch_open_patient(struct kth_client *client,
                                                        struct kth_new_batch *batch);

/* A batch that a program can fill again after it was interrupted, without adding a job twice. */
struct kth_keyed_batch {
    struct kth_id id;
    uint64_t position; /* The number of ids that were derived for members so far. */
    bool filled;       /* An earlier attempt has already closed the batch. */
};

/* Opens a batch whose id is derived from @key, or finds the batch that an earlier attempt opened.
 * If @key is NULL, batch->id is used as in kth_batch_open(). With @patient, the batch waits for
 * retries as in kth_batch_open_patient(). In a handler, a good key is the running job's id.
 *
 * Add the members with kth_batch_enqueue(), then call kth_batch_close(). After an error, leave the
 * batch open for the next attempt. Returns the same codes as kth_batch_open(), and KTH_ERR_STATE if
 * the batch was cancelled. Since 0.4.0. */
KTH_API KTH_MUST enum kth_status kth_batch_open_keyed(struct kth_client *client,
                                                      struct kth_new_batch *batch, const char *key,
                                                      bool patient,
                                                      struct kth_keyed_batch *keyed_out);

/* Adds @jobs to a keyed batch, like kth_enqueue_many(). Each job without an id gets one from
 * kth_batch_next_id(). Every attempt must therefore add the same jobs in the same order, or give
 * each job an id. Otherwise a job gets the status KTH_ERR_CONFLICT. If the batch is already filled,
 * only the ids are checked. A member then gets the status KTH_ERR_EXISTS and the state 0. A
 * duplicate that the first attempt skipped gets KTH_ERR_DUPLICATE again, and any other job gets
 * KTH_ERR_STATE.
 *
 * If a job gets the status KTH_ERR_DUPLICATE, the batch waits for the job that holds the unique
 * key. Only one thread at a time may use @keyed. Since 0.4.0. */
KTH_API KTH_MUST enum kth_status kth_batch_enqueue(struct kth_client *client,
                                                   struct kth_keyed_batch *keyed,
                                                   struct kth_new_job *jobs, size_t count);

/* Derives the id of the next member from the batch's id and the member's position. Call this
 * function for the id of a nested batch. Since 0.4.0. */
KTH_API void kth_batch_next_id(struct kth_keyed_batch *keyed, struct kth_id *id_out);

/* Prepare a new job or a nested batch to join the batch of the job @running, even if that batch is
 * closed. Return false, and change nothing, if @running is not in a batch. To make the addition
 * repeatable, also set its id with kth_id_from_key(). Since 0.4.0. */
KTH_API KTH_MUST bool kth_new_job_join(struct kth_new_job *job, const struct kth_claimed *running);
KTH_API KTH_MUST bool kth_new_batch_join(struct kth_new_batch *batch,
                                         const struct kth_claimed *running);

/* Closes a batch, so that only its own members can add jobs to it. The batch finishes when all of
 * its members have finished. The call is idempotent. */
KTH_API KTH_MUST enum kth_status kth_batch_close(struct kth_client *client,
                                                 const struct kth_id *id);

/* Cancels a batch. The batch accepts no more members and fails without enqueuing its callback job.
 * Waiting members are cancelled, and running members get a cancellation request, as with
 * kth_cancel(). Nested batches are cancelled too. The call is idempotent and sends as many requests as
 * needed. Cancelling a failed batch keeps a retry from reopening it.
 *
 * Returns KTH_ERR_STATE if the batch has succeeded, or if its failure was already final without a
 * cancel. Since 0.2.0. */
KTH_API KTH_MUST enum kth_status kth_batch_cancel(struct kth_client *client,
                                                  const struct kth_id *id);

/* Deletes a finished batch, which the cluster would otherwise remove after 7 days. Returns
 * KTH_ERR_STATE if the batch has not finished. */
KTH_API KTH_MUST enum kth_status kth_batch_delete(struct kth_client *client,
                                                  const struct kth_id *id);

enum kth_batch_state {
    KTH_BATCH_OPEN = 1,
    KTH_BATCH_CLOSED = 2,
    KTH_BATCH_SUCCEEDED = 3, /* KTH_BATCH_SUCCEEDED and KTH_BATCH_FAILED are final states. */
    KTH_BATCH_FAILED = 4
};

/* Returns the static string "open", "closed", "succeeded" or "failed". Never returns NULL. */
KTH_API const char *kth_batch_state_text(int state);

#define KTH_BATCH_FAILURES 16

struct kth_batch_failure {
    struct kth_id id; /* A job or a nested batch. */
    uint8_t state;    /* KTH_JOB_CANCELLED or KTH_JOB_DISCARDED. */
};

struct kth_batch {
    struct kth_id id;
    struct kth_id outer; /* The parent batch. Zero: none. */
    /* The id of the callback job. Zero if the batch has no callback job, or if the batch's outcome
     * did not match `when`. */
    struct kth_id job;
    uint8_t state; /* enum kth_batch_state. */
    /* Number of members that must complete for the batch to succeed. 0: all. UINT32_MAX: the batch
     * was cancelled. */
    uint32_t need;
    uint64_t members; /* All members ever added. The next three fields count finished members. */
    /* A nested batch counts as completed if it succeeded, and as discarded if it failed. */
    uint64_t completed;
    uint64_t cancelled;
    uint64_t discarded;
    uint64_t opened_at_ms;
    uint64_t closed_at_ms;
    uint64_t ended_at_ms;
    const char *note;
    /* The callback job's queue. Both queue and worker are "" if there is no callback job. */
    const char *queue;
    const char *worker;
    uint32_t failed_count;
    struct kth_batch_failure failed[KTH_BATCH_FAILURES]; /* The latest failures, oldest first. */
    uint8_t when;                                        /* enum kth_batch_when. */
};

struct kth_batch_list {
    size_t count;
    struct kth_batch *batches; /* Newest first. */
    char *cursor;              /* Cursor for the next page. NULL on the last page. */
};

/* Lists one page of batches. @cursor is NULL or the previous page's cursor. */
KTH_API KTH_MUST enum kth_status kth_batches(struct kth_client *client, uint32_t limit,
                                             const char *cursor, struct kth_batch_list **list_out);

/* Fetches one batch, as a one-element list. Returns KTH_ERR_NOT_FOUND if the batch does not
 * exist. */
KTH_API KTH_MUST enum kth_status kth_batch(struct kth_client *client, const struct kth_id *id,
                                           struct kth_batch_list **list_out);

/* Waits up to @wait_ms for a batch to finish. The wait continues across failovers. Returns
 * KTH_ERR_TIMEOUT if the batch has not finished. */
KTH_API KTH_MUST enum kth_status kth_batch_wait(struct kth_client *client, const struct kth_id *id,
                                                uint32_t wait_ms, struct kth_batch_list **list_out);
/* Lists one page of a batch's jobs. Works like kth_find(), but scans every queue and state in turn.
 * Returns KTH_ERR_NOT_FOUND if the batch does not exist. Since 0.2.0. */
KTH_API KTH_MUST enum kth_status kth_batch_jobs(struct kth_client *client, const struct kth_id *id,
                                                uint32_t limit, const char *cursor,
                                                struct kth_job_list **list_out);
KTH_API void kth_batch_list_free(struct kth_batch_list *list);

enum kth_before_kind {
    /* The job has no upstream jobs, or it is the callback job of a batch that was removed. */
    KTH_BEFORE_NOTHING = 0,
    KTH_BEFORE_BATCH = 1, /* The job is a callback job, and `jobs` are the batch's members. */
    /* `jobs` are the job's dependencies. A callback job also gets this kind if the user is not
     * permitted to see its batch, and `jobs` are then the batch's members. */
    KTH_BEFORE_JOBS = 2
};

struct kth_before {
    int kind; /* enum kth_before_kind. */
    /* Number of jobs that are missing because they were removed or the user is not permitted to
     * read their queues, or because they are running again. The number is exact on the last page. */
    uint64_t gone;
    struct kth_batch_list *batch; /* A one-element list with KTH_BEFORE_BATCH, otherwise NULL. */
    struct kth_job_list *jobs;    /* With results and errors, but without arguments. */
};

/* Lists one page of the upstream jobs of job @id, with their results. For a callback job these are
 * the batch's members. For any other job they are its dependencies. @cursor is NULL or the previous
 * page's cursor.
 *
 * Returns KTH_ERR_NOT_FOUND if the job does not exist. Since 0.3.0. */
KTH_API KTH_MUST enum kth_status kth_before(struct kth_client *client, const struct kth_id *id,
                                            uint32_t limit, const char *cursor,
                                            struct kth_before **before_out);
KTH_API void kth_before_free(struct kth_before *before);

struct kth_stats {
    uint64_t counts[KTH_JOB_STATE_COUNT];
    uint64_t queues;
    uint64_t sessions;
    uint64_t tombstones;
    uint64_t enqueued;
    uint64_t completed_total;
    uint64_t failed_total;
    uint64_t expired_total;
    uint64_t applied_index;
    uint64_t wall_ms;
    uint64_t lease_ms;
    uint64_t state_bytes;
    uint64_t digest;
    uint32_t level;       /* The cluster's current feature level. */
    uint32_t level_known; /* The highest feature level that the responding node supports. */
};

/* Fetches cluster-wide statistics. */
KTH_API KTH_MUST enum kth_status kth_stats(struct kth_client *client, struct kth_stats *stats_out);

/* Raises the feature level permanently. Returns KTH_ERR_VERSION if a node is down, runs
 * a release without that level, or has a lower hold_level. Sets *@level_out to the resulting level, unless
 * @level_out is NULL. */
KTH_API KTH_MUST enum kth_status kth_upgrade(struct kth_client *client, uint32_t level,
                                             uint32_t *level_out);

/* Receives the next chunk of a backup. Return 0 to continue, or any other value to abort. */
typedef int kth_backup_sink(void *context, const void *bytes, size_t size);

/* Streams a backup of the cluster's state to @sink, for use with `kathikond --restore`. The cluster
 * keeps serving clients. The backup reflects a log entry at or after @index. Pass 0 for a recent
 * entry, or the applied_index from kth_stats() for the newest. Sets *@index_out to that entry's
 * index, unless @index_out is NULL. The backup comes from the connected node, or from a random node
 * if the handle is not connected. A handle that has been used is usually connected to the leader,
 * so use a new handle to spread the load of backups.
 *
 * If @index came from this handle's last kth_stats(), the backup comes only from the cluster that
 * reported that index. After a forced recovery (`kathikond --force-new-cluster`), the handle may
 * list nodes of both the old and the new cluster. Only the new cluster is then used. A fenced-off
 * node serves a backup only after kth_client_set_stale().
 *
 * Blocks until the backup is complete. Returns KTH_ERR_TIMEOUT if there is no progress within the
 * handle's timeout. Returns KTH_ERR_CONFLICT if @index came from a replaced cluster, or if no
 * listed node belongs to the cluster that reported @index. Returns KTH_ERR_NOT_FOUND if the node
 * became unavailable during the transfer, in which case you must start over. Returns KTH_ERR_IO if
 * @sink aborted the backup. Returns KTH_ERR_CORRUPT if the node's data is damaged, even if the
 * damage affects only the args of a few jobs and @sink has received the rest. */
KTH_API KTH_MUST enum kth_status kth_backup(struct kth_client *client, uint64_t index,
                                            kth_backup_sink *sink, void *context,
                                            uint64_t *index_out);

struct kth_member {
    uint64_t id;
    bool voter;
    /* The member never votes. Any other non-voter becomes a voter once it has caught up with the
     * log. */
    bool standby;
    bool leader;
    bool self; /* The node that responded. */
    bool connected;
    uint64_t term;
    uint64_t last_index;
    uint64_t applied_index;
    const char *peer_address;
    const char *client_address;
    const char *state;
};

struct kth_member_list {
    size_t count;
    struct kth_member *members;
};

/* Lists the cluster's members as seen by the first node that responds, which need not be the
 * leader. */
KTH_API KTH_MUST enum kth_status kth_cluster(struct kth_client *client,
                                             struct kth_member_list **list_out);
KTH_API void kth_member_list_free(struct kth_member_list *list);

/* --- Cluster administration --- */

/* Adds node @id to the cluster. @address ("host:port") is where the other nodes reach it. The node
 * must be running there with `join = yes` and an empty data directory. It becomes a voter
 * automatically once it has caught up with the log (see kth_cluster()).
 *
 * Returns KTH_ERR_EXISTS if the node is already a member with a different address, or if another
 * member has @address. Returns KTH_ERR_TIMEOUT if the node does not respond, or KTH_ERR_REFUSED if
 * it belongs to another cluster.
 *
 * The following rules also apply to kth_cluster_remove(), kth_cluster_replace(),
 * kth_cluster_role(), kth_cluster_transfer() and kth_cluster_snapshot(). The leader makes one
 * change at a time, and the functions return KTH_ERR_BUSY while a different change is in progress.
 * They return KTH_ERR_UNKNOWN if the change has not finished but may still take effect. They are
 * safe to retry after any failure. If the change was already made, they return KTH_OK and set
 * *@changed_out to false. @changed_out may be NULL. kth_client_error() explains why a change was
 * rejected. */
KTH_API KTH_MUST enum kth_status kth_cluster_add(struct kth_client *client, uint64_t id,
                                                 const char *address, bool *changed_out);

/* Removes node @id from the cluster. If the node is the leader, it transfers leadership first.
 * Returns KTH_ERR_STATE if it is the only voter, or KTH_ERR_TIMEOUT if too few other nodes are
 * up. */
KTH_API KTH_MUST enum kth_status kth_cluster_remove(struct kth_client *client, uint64_t id,
                                                    bool *changed_out);

/* Readmits member @id after it has lost its data directory or was reinstalled at a new @address.
 * Once the node responds at that address, the leader sends it all data. The member keeps its role,
 * but a voter has no vote until it has caught up. */
KTH_API KTH_MUST enum kth_status kth_cluster_replace(struct kth_client *client, uint64_t id,
                                                     const char *address, bool *changed_out);

/* Changes the role of member @id. If @voter is false, the member becomes a standby, which
 * replicates all data and serves clients but does not count toward a majority. A leader transfers
 * leadership first. If @voter is true, the member becomes a voter once it has caught up with the
 * log.
 *
 * Returns KTH_ERR_STATE if the member is the only voter, or KTH_ERR_NOT_FOUND if the node is not a
 * member. */
KTH_API KTH_MUST enum kth_status kth_cluster_role(struct kth_client *client, uint64_t id,
                                                  bool voter, bool *changed_out);

/* Transfers leadership to node @id, or to the most up-to-date follower if @id is 0. Returns
 * KTH_ERR_NOT_FOUND if the node is not a member. Returns KTH_ERR_TIMEOUT if the node could not take
 * over, in which case the leader is unchanged. */
KTH_API KTH_MUST enum kth_status kth_cluster_transfer(struct kth_client *client, uint64_t id,
                                                      bool *changed_out);

/* Makes the leader take a snapshot now, so that older log entries can be removed. */
KTH_API KTH_MUST enum kth_status kth_cluster_snapshot(struct kth_client *client, bool *changed_out);

#ifdef __cplusplus
}
#endif

#endif
