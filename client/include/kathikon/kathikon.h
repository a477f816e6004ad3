/* kathikon.h - the client library of Kathikon, a replicated job queue.
 *
 * A handle talks to a cluster. A program names any of the nodes; the handle finds the leader,
 * also after a fail-over, and repeats a call with jittered backoff until its deadline.
 * Repetition is safe: an enqueue carries the id of its job, a claim carries its number, and
 * every call that ends a job carries the token of its lease. If the outcome of a call is open at
 * its deadline, the call returns KTH_ERR_UNKNOWN, and the same call (same id, same token) may be
 * made again later.
 *
 * Threads: any number of threads may share a handle; their calls share a connection and are
 * pipelined. A handle has a thread of its own only while it looks up the name of a host. Close a
 * handle only when no thread is in a call with it. No call is a cancellation point.
 * Processes: after fork() the child opens a handle of its own. With a handle that its parent
 * used, its calls return KTH_ERR_MISUSE; it may close that handle, which changes nothing for the
 * parent.
 * Ownership: a struct kth_..._list that a call returns is freed with its _free() function, which
 * accepts NULL; the strings and bytes in it live as long as the list. The library keeps no
 * pointers to arguments.
 * Errors: every call returns a status; kth_client_error() explains the last error of this thread
 * in words.
 * Times are ms since the Unix epoch, durations are ms. All names are UTF-8. Since 0.1.0. */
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

#define KTH_VERSION "0.4.0~dev"

struct kth_client;

struct kth_client_options {
    size_t size; /* of this struct; set by kth_client_options_init() */
    /* "host:port,host:port,..." or "kathikon://host:port,..."; port defaults to 7600. NULL: the
     * environment's KATHIKON_NODES, else 127.0.0.1:7600. */
    const char *nodes;
    uint32_t timeout_ms; /* deadline of each call without its own: 30,000 */
    /* To connect to one node, and again to receive its greeting: 2,000. With several nodes it is
     * at most half of the deadline of the calls. */
    uint32_t connect_timeout_ms;
    const char *name;        /* shown to operators: sessions and logs; NULL: program name */
    uint32_t session_ttl_ms; /* 0: 60,000 */
    /* Files in PEM. With tls_ca, the certificate of the cluster's authority, connections use
     * TLS, and nodes must have certificates of that authority. tls_cert and tls_key are the
     * client's own, for nodes that ask for them. NULL: the environment's KATHIKON_TLS_CA,
     * KATHIKON_TLS_CERT and KATHIKON_TLS_KEY, else none. */
    const char *tls_ca;
    const char *tls_cert;
    const char *tls_key;
};

KTH_API void kth_client_options_init(struct kth_client_options *options);

/* Makes a handle without connecting: the first call connects. KTH_ERR_INVALID: @options->nodes
 * cannot be read, or the token in the environment is malformed. KTH_ERR_IO: a file cannot be
 * read. KTH_ERR_NOMEM. After an error *@error_out (may be NULL) explains it, in static or
 * thread-local memory. */
KTH_API KTH_MUST enum kth_status kth_client_open(const struct kth_client_options *options,
                                                 struct kth_client **client_out,
                                                 const char **error_out);

/* Ends the session, if there is one, closes the connections and frees the handle. The jobs of
 * the session go back to their queues at once; this takes at most @timeout_ms. NULL is fine. */
KTH_API void kth_client_close(struct kth_client *client, uint32_t timeout_ms);

/* Explains the error of this thread's last call, if that was a call with @client and failed;
 * else "". Valid until the next call of the thread. */
KTH_API const char *kth_client_error(const struct kth_client *client);

/* Sets the deadline of all later calls with this handle, in all threads; 0: that of the options. */
KTH_API void kth_client_set_timeout(struct kth_client *client, uint32_t timeout_ms);

/* With true, the first node that can be reached answers kth_get(), kth_list(), kth_queues(),
 * kth_sessions() and kth_stats() at once, from its own state. That state may be behind the
 * leader's. kth_backup() then accepts a node that was fenced off by a forced recovery. */
KTH_API void kth_client_set_stale(struct kth_client *client, bool stale);

/* Sets the token of the user for whom the client acts, "kth_...", for all later connections: use
 * it before the first call. The default is the environment's KATHIKON_TOKEN, else the token in
 * the file KATHIKON_TOKEN_FILE. Without a token, and with NULL, the client is the user
 * `anonymous`. KTH_ERR_INVALID: @token is malformed. Since 0.2.0. */
KTH_API KTH_MUST enum kth_status kth_client_set_token(struct kth_client *client, const char *token);

/* The same with a file that holds the token. It is read for each connection, so you can replace
 * the token while the program runs. KTH_ERR_IO: the file cannot be read. Since 0.2.0. */
KTH_API KTH_MUST enum kth_status kth_client_set_token_file(struct kth_client *client,
                                                           const char *path);

/* Lets kth_enqueue() and kth_enqueue_many() go on while the cluster cannot be reached, or has no
 * room: they sync the job to a file in @folder, and the job's status is KTH_ERR_SPOOLED.
 * `kathikon relay --spool` has made the folder, and hands the job over once. Set it before other
 * threads use the handle. Jobs of a batch are not spooled. A job's schedule_in_ms counts from its
 * first try, which writes schedule_at_ms. KTH_ERR_IO: the folder is not there, or this program may
 * not write to it. Since 0.3.0. */
KTH_API KTH_MUST enum kth_status kth_client_set_spool(struct kth_client *client,
                                                      const char *folder);

/* Makes a new id. It is a UUIDv7, so later ids are higher. */
KTH_API void kth_id_new(struct kth_id *id_out);

/* --- enqueue --- */

#define KTH_AFTER 64

/* What happens to a job if one of the jobs that it waits for is discarded or cancelled. */
enum kth_if_failed {
    KTH_IF_FAILED_CANCEL = 0, /* it is cancelled too */
    KTH_IF_FAILED_RUN = 1,    /* it runs all the same */
    KTH_IF_FAILED_WAIT =
        2 /* it waits for a retry of the other job, and is cancelled if that one is removed */
};

struct kth_new_job {
    size_t size;        /* of this struct; set by kth_new_job_init() */
    struct kth_id id;   /* zero: the library makes one and writes it here before the first try */
    const char *queue;  /* NULL: "default" */
    const char *worker; /* required */
    const void *args;
    size_t args_size;        /* at most 1 MiB */
    uint16_t priority;       /* higher runs first */
    uint16_t max_attempts;   /* 0: 20 */
    uint32_t lease_ms;       /* 0: 30,000 */
    uint64_t schedule_at_ms; /* 0: none; wins over schedule_in_ms */
    uint64_t schedule_in_ms; /* 0: none */
    /* Words to find the job by. They are shown with the job, and never interpreted. */
    const char *const *tags; /* at most 16, each of 1 to 64 bytes */
    size_t tag_count;
    const void *meta; /* any bytes */
    size_t meta_size; /* at most 4 KiB */
    /* Only one job of the cluster can hold a key at a time. At most 255 bytes; NULL: none. */
    const char *unique_key;
    uint64_t unique_ms; /* with KTH_UNIQUE_SPAN; the key is free earlier if the job is removed */
    int unique_until;   /* enum kth_unique_until; default: KTH_UNIQUE_DONE */
    /* Cancel the job that holds the key, if it is in the same queue and was never claimed. That
     * job must not be in `after` as well. */
    bool unique_replace;
    uint8_t if_failed; /* enum kth_if_failed: for `after` */
    /* Jobs that must be completed before this one can be claimed, at most KTH_AFTER.
     * KTH_ERR_NOT_FOUND: one of them never existed, was removed without being completed, or was
     * removed over 10 minutes ago. */
    const struct kth_id *after;
    size_t after_count;
    struct kth_id batch; /* the batch that the job joins; zero: none */
    /* A closed batch takes jobs only from the worker of one of its members: give the id of that
     * member and the token of its claim. The same for all jobs of a call; zero: none. */
    struct kth_id member;
    uint64_t member_token;
    /* out */
    enum kth_status status; /* of this job. The cluster has it after KTH_OK (it is new) and
                             * KTH_ERR_EXISTS (it was there already); else why it was refused */
    uint8_t state;          /* enum kth_job_state as stored; 0: refused, or ended and removed */
    struct kth_id holder;   /* KTH_ERR_DUPLICATE: the job that holds the key; state is its state */
    char error[128];        /* why the job was refused, in words */
};

KTH_API void kth_new_job_init(struct kth_new_job *job);

/* Stores one job. KTH_OK: the job is on disk on a majority of the nodes, even if it was there
 * before; see job->status. KTH_ERR_CONFLICT: the id belongs to a job with other content.
 * KTH_ERR_DUPLICATE: the job job->holder has the unique key, and nothing was stored.
 * KTH_ERR_INVALID, KTH_ERR_LIMIT (jobs_max), KTH_ERR_MEMORY (state_bytes_max), KTH_ERR_QUEUES,
 * KTH_ERR_NOSPACE: refused. KTH_ERR_UNKNOWN: the outcome is open; call again with the same job. */
KTH_API KTH_MUST enum kth_status kth_enqueue(struct kth_client *client, struct kth_new_job *job);

/* Stores many jobs, in as many requests as the limits make necessary. Each job has its own
 * status; a refused job does not affect the others. KTH_OK: the cluster has answered for every
 * job. With any other code, jobs without an answer have the status KTH_ERR_UNKNOWN: call again
 * with the same array. Those of a request that the cluster refused as a whole, for want of room
 * or rights, have its code. */
KTH_API KTH_MUST enum kth_status kth_enqueue_many(struct kth_client *client,
                                                  struct kth_new_job *jobs, size_t count);

/* --- claim and finish --- */

struct kth_claim_options {
    size_t size;
    const char *const *queues; /* NULL: "default" */
    size_t queue_count;        /* at most 64 */
    /* A weight for each queue, up to 1000; NULL: strict order. Each queue gives its share of the
     * jobs, and none starves. A queue with weight 0 is served only when no other queue has a
     * job. */
    const uint16_t *weights;
    uint32_t count_max; /* 0: 1 */
    uint32_t lease_ms;  /* 0: each job's own */
    uint32_t wait_ms;   /* how long to wait for a job if there is none; 0: do not wait */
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
    struct kth_id batch; /* the batch of the job; zero: none */
    const char *queue;   /* NUL-terminated */
    const char *worker;  /* NUL-terminated */
    const void *args;    /* a NUL follows that args_size does not count */
    size_t args_size;
    const void *meta; /* as enqueued; a NUL follows */
    size_t meta_size;
    enum kth_status
        status; /* KTH_ERR_CORRUPT: the stored arguments are damaged and left out; fail the
                             * job permanently. Else KTH_OK */
};

struct kth_claimed_list {
    size_t count;
    struct kth_claimed *jobs;
};

/* Claims up to count_max jobs. If none comes in time, the list has the count 0. The first claim
 * opens a session. KTH_ERR_SESSION: the session had ended, because the handle was silent for
 * longer than its ttl; its leases are lost, and the next claim opens a new session. Threads that
 * claim at the same time have a session each, up to 64; further threads wait for their turn, and
 * get KTH_ERR_TIMEOUT if it does not come. KTH_ERR_UNKNOWN: jobs may have been leased. The next
 * claim of any thread gets them, whatever queues it names; if a heartbeat comes first, the jobs
 * go back to the cluster. */
KTH_API KTH_MUST enum kth_status kth_claim(struct kth_client *client,
                                           const struct kth_claim_options *options,
                                           struct kth_claimed_list **list_out);
KTH_API void kth_claimed_list_free(struct kth_claimed_list *list);

/* Reports that a job is done. @result may be NULL; at most 64 KiB. KTH_ERR_FENCED: the lease is
 * gone, and another worker may have the job: drop the work. A second call with the same token
 * gets the same answer. */
KTH_API KTH_MUST enum kth_status kth_complete(struct kth_client *client, const struct kth_id *id,
                                              uint64_t token, const void *result,
                                              size_t result_size);

struct kth_done {
    struct kth_id id;
    uint64_t token;
    const void *result;
    size_t result_size;
    enum kth_status status; /* out */
};

/* Reports that many jobs are done, in as many requests as the limits make necessary. Each job
 * has its own status. KTH_OK: the cluster has answered for all of them. Otherwise call again
 * with the same array. */
KTH_API KTH_MUST enum kth_status kth_complete_many(struct kth_client *client, struct kth_done *done,
                                                   size_t count);

struct kth_fail_options {
    size_t size;
    const char *reason;  /* UTF-8; cut after 4 KiB */
    bool permanent;      /* no further attempt: the job is discarded */
    bool confirm_cancel; /* stopped because a cancel was requested: the job is cancelled */
    bool retry_in_set;   /* use retry_in_ms instead of the backoff */
    uint64_t retry_in_ms;
};

KTH_API void kth_fail_options_init(struct kth_fail_options *options);
/* Reports that an attempt has failed. *@state_out (may be NULL) is then the state of the job:
 * retryable, discarded or cancelled. */
KTH_API KTH_MUST enum kth_status kth_fail(struct kth_client *client, const struct kth_id *id,
                                          uint64_t token, const struct kth_fail_options *options,
                                          uint8_t *state_out);

/* Gives the job back, to run after @delay_ms (> 0). This does not count as an attempt. */
KTH_API KTH_MUST enum kth_status kth_snooze(struct kth_client *client, const struct kth_id *id,
                                            uint64_t token, uint64_t delay_ms);

/* Gives the job back, to run now. This does not count as an attempt. */
KTH_API KTH_MUST enum kth_status kth_release(struct kth_client *client, const struct kth_id *id,
                                             uint64_t token);

/* Renews a lease: it ends @lease_ms from now (0: the lease time of the job). */
KTH_API KTH_MUST enum kth_status kth_extend(struct kth_client *client, const struct kth_id *id,
                                            uint64_t token, uint32_t lease_ms);

/* Reports the progress of a job, which is shown while the job runs: @percent up to 100, and
 * @note, at most 255 bytes (NULL: none). Renews the lease like a heartbeat. */
KTH_API KTH_MUST enum kth_status kth_progress(struct kth_client *client, const struct kth_id *id,
                                              uint64_t token, uint8_t percent, const char *note);

struct kth_held {
    struct kth_id id;
    uint64_t token;
    bool cancel_requested;
};

struct kth_held_list {
    size_t count;
    struct kth_held *leases; /* all that the handle holds; a missing one was lost */
};

/* Renews all leases of this handle, whichever thread claimed them. If the answer to a claim was
 * lost, its leases are not renewed: their jobs go back to the cluster for other workers.
 * KTH_ERR_SESSION: all sessions of the handle have ended, and every lease is lost. */
KTH_API KTH_MUST enum kth_status kth_heartbeat(struct kth_client *client,
                                               struct kth_held_list **list_out);
KTH_API void kth_held_list_free(struct kth_held_list *list);

/* What an operator asks of a worker. A higher number asks for more. */
enum kth_wish {
    KTH_WISH_NONE = 0,
    KTH_WISH_QUIET = 1, /* claim no more jobs, and finish those that it has */
    KTH_WISH_STOP = 2   /* end, as after SIGTERM */
};

/* What an operator asks of this handle (enum kth_wish). A program that claims by itself calls
 * this every 20 s, busy or not. The call keeps the session alive, but renews no lease. Before
 * the first claim, and in a cluster at feature level 1, the wish is KTH_WISH_NONE.
 * KTH_ERR_SESSION: a session had ended, and its leases are lost. Since 0.2.0. */
KTH_API KTH_MUST enum kth_status kth_wish(struct kth_client *client, int *wish_out);

/* --- operate and look --- */

/* Cancels a job that does not run. For a job that runs the answer is KTH_ERR_EXECUTING; with
 * @request it is KTH_OK, and the worker hears of the request with its next heartbeat.
 * KTH_ERR_STATE: the job is completed or discarded. KTH_ERR_NOT_FOUND. Cancelling a cancelled
 * job changes nothing, so the call may be repeated. *@state_out (may be NULL): the state of the
 * job afterwards. */
KTH_API KTH_MUST enum kth_status kth_cancel(struct kth_client *client, const struct kth_id *id,
                                            bool request, uint8_t *state_out);

/* Makes a retryable, discarded or cancelled job available at once, even if it was waiting for
 * other jobs. A job that had finished counts its attempts anew, unless @keep_attempts is true.
 * An available job stays as it is, so the call may be repeated. KTH_ERR_EXECUTING, KTH_ERR_STATE
 * (scheduled or completed), KTH_ERR_NOT_FOUND, KTH_ERR_DUPLICATE (the job had finished, and
 * another one holds its unique key; the words of the error say which). */
KTH_API KTH_MUST enum kth_status kth_retry(struct kth_client *client, const struct kth_id *id,
                                           bool keep_attempts, uint8_t *state_out);

/* Makes a new job like a finished one (@of), with its arguments, options and settings. The new
 * job is linked to the old one (kth_job_rerun_of()), which stays as it is. *@id_inout is the id
 * of the new job; if it is zero, the library makes one. A second call with the same id finds the
 * job of the first. @state_out may be NULL. KTH_ERR_EXECUTING, KTH_ERR_STATE (the old job has
 * not ended), KTH_ERR_NOT_FOUND, KTH_ERR_DUPLICATE, KTH_ERR_LIMIT. */
KTH_API KTH_MUST enum kth_status kth_rerun(struct kth_client *client, const struct kth_id *of,
                                           struct kth_id *id_inout, uint8_t *state_out);

/* Removes a finished job. The cluster remembers its id for 10 minutes more. KTH_ERR_EXECUTING,
 * KTH_ERR_STATE (the job has not ended), KTH_ERR_NOT_FOUND (there is no such job, or it was
 * removed otherwise than by this call). */
KTH_API KTH_MUST enum kth_status kth_delete(struct kth_client *client, const struct kth_id *id);

struct kth_change {
    size_t size; /* of this struct; set by kth_change_init() */
    bool priority_set;
    uint16_t priority;
    bool schedule_set;
    uint64_t schedule_at_ms; /* 0, or a time that has passed: claimable at once */
    const char *queue;       /* NULL: as it is; a new queue is made */
};

KTH_API void kth_change_init(struct kth_change *change);

/* Gives a waiting job another priority, time or queue. The job goes to the end of its new place.
 * The same change again does nothing. KTH_ERR_EXECUTING, KTH_ERR_STATE (the job has ended),
 * KTH_ERR_NOT_FOUND, KTH_ERR_QUEUES, KTH_ERR_MEMORY (no room for a new queue). */
KTH_API KTH_MUST enum kth_status kth_change_job(struct kth_client *client, const struct kth_id *id,
                                                const struct kth_change *change,
                                                uint8_t *state_out);

/* Gets one job; free it with kth_job_free(). The arguments are as they were enqueued, even if
 * they were stored compressed. If the stored block is damaged, args_raw is not 0, and args is
 * the damaged block. */
KTH_API KTH_MUST enum kth_status kth_get(struct kth_client *client, const struct kth_id *id,
                                         struct kth_job **job_out);
KTH_API void kth_job_free(struct kth_job *job);

/* The batch that the job belongs to; false: none. */
KTH_API bool kth_job_batch(const struct kth_job *job, struct kth_id *batch_out);

/* The jobs that this job was to wait for; returns how many. @if_failed_out may be NULL. */
KTH_API size_t kth_job_after(const struct kth_job *job, struct kth_id ids_out[KTH_AFTER],
                             uint8_t *if_failed_out);

struct kth_job_list {
    size_t count;
    struct kth_job *jobs; /* without args and result */
    char *cursor;         /* of the next page; NULL: this was the last */
};

/* A page of the jobs of @queue in @state; @cursor NULL or from the page before. */
KTH_API KTH_MUST enum kth_status kth_list(struct kth_client *client, const char *queue, int state,
                                          uint32_t limit, const char *cursor,
                                          struct kth_job_list **list_out);

struct kth_job_filter {
    const char *queue;  /* NULL: "default" */
    int state;          /* enum kth_job_state */
    const char *worker; /* NULL: of any */
    const char *tag;    /* NULL: with or without */
};

/* The same for jobs that match @filter. For one page the cluster looks at 20,000 jobs at most,
 * so a page may be short or even empty and still have a cursor. */
KTH_API KTH_MUST enum kth_status kth_find(struct kth_client *client,
                                          const struct kth_job_filter *filter, uint32_t limit,
                                          const char *cursor, struct kth_job_list **list_out);
KTH_API void kth_job_list_free(struct kth_job_list *list);

/* Selects discarded jobs; NULL and 0 match all. */
struct kth_dead_filter {
    const char *queue;
    const char *worker;
    const char *error; /* the last error contains this text; at most 255 bytes */
    uint64_t from_ms;  /* discarded at or after it */
    uint64_t to_ms;    /* discarded before it */
};

/* A page of the dead-letter set: all discarded jobs that match @filter (NULL: all), the oldest
 * first. Free it with kth_job_list_free(). A page may be short or even empty and still have a
 * cursor. */
KTH_API KTH_MUST enum kth_status kth_dead_list(struct kth_client *client,
                                               const struct kth_dead_filter *filter, uint32_t limit,
                                               const char *cursor, struct kth_job_list **list_out);

#define KTH_DEAD_RETRY  1
#define KTH_DEAD_DELETE 2

struct kth_dead_run {
    size_t size; /* of this struct; set by kth_dead_run_init() */
    int action;  /* KTH_DEAD_RETRY or _DELETE */
    bool keep_attempts;
    uint32_t limit; /* jobs of one call: 1 to 1000, which is the default */
    struct kth_dead_filter filter;
    /* where the last call ended; zero before the first call */
    uint64_t mark;
    uint8_t cursor[64];
    uint32_t cursor_size;
    /* out */
    uint32_t done; /* by this call */
    bool more;     /* call again with the same struct */
};

KTH_API void kth_dead_run_init(struct kth_dead_run *run);

/* Retries or deletes all discarded jobs that match, up to @run->limit with each call. Call again
 * while @run->more is set. Each job is handled once: jobs that are discarded after the first
 * call, even for a second time, are left alone. */
KTH_API KTH_MUST enum kth_status kth_dead_run(struct kth_client *client, struct kth_dead_run *run);

struct kth_queue {
    const char *name;
    uint64_t counts[KTH_JOB_STATE_COUNT]; /* by enum kth_job_state */
    uint64_t oldest_available_ms;         /* since when the first claimable job waits; 0: none */
};

struct kth_queue_list {
    size_t count;
    struct kth_queue *queues; /* by name */
    char *cursor;
};

/* A page of the queues, at most 1000; @cursor is NULL or from the page before. While there are
 * more than 10,000 queues, a queue without jobs and settings is removed a day after its last job
 * was. The next job makes it again. */
KTH_API KTH_MUST enum kth_status kth_queues(struct kth_client *client, uint32_t limit,
                                            const char *cursor, struct kth_queue_list **list_out);
KTH_API void kth_queue_list_free(struct kth_queue_list *list);

struct kth_queue_info {
    struct kth_queue queue;
    struct kth_queue_settings settings;
    uint32_t rate_left; /* claims that the rate limit allows now; UINT32_MAX: there is none */
};

/* One queue with its settings; free with kth_queue_info_free(). KTH_ERR_NOT_FOUND. */
KTH_API KTH_MUST enum kth_status kth_queue(struct kth_client *client, const char *queue,
                                           struct kth_queue_info **info_out);

/* Sets the fields that @mask names (a sum of KTH_QUEUE_...) and leaves the others. Makes the
 * queue if there is none. Lease and attempts hold for jobs that are enqueued from then on, all
 * other settings at once. *@info_out (may be NULL) is the queue afterwards. KTH_ERR_INVALID: the
 * words of the error name the field and the limit. */
KTH_API KTH_MUST enum kth_status kth_queue_set(struct kth_client *client, const char *queue,
                                               uint32_t mask,
                                               const struct kth_queue_settings *settings,
                                               struct kth_queue_info **info_out);
KTH_API void kth_queue_info_free(struct kth_queue_info *info);

/* Pauses it, and notes for people who did so, when, and why: up to 200 bytes in one line, or NULL.
 * Below feature level 3 of the cluster there is no note. */
KTH_API KTH_MUST enum kth_status kth_queue_pause(struct kth_client *client, const char *queue,
                                                 const char *reason,
                                                 struct kth_queue_info **info_out);

struct kth_queue_note {
    uint64_t since_at_ms; /* ms since 1970; 0: there is no note */
    char by[65];          /* the user; empty: nobody had signed in */
    char reason[201];
};

/* The note of a paused queue. KTH_ERR_NOT_FOUND. */
KTH_API KTH_MUST enum kth_status kth_queue_paused(struct kth_client *client, const char *queue,
                                                  struct kth_queue_note *note_out);

/* Deletes a queue with its settings. KTH_ERR_NOT_EMPTY: the queue has jobs; finished jobs count. */
KTH_API KTH_MUST enum kth_status kth_queue_delete(struct kth_client *client, const char *queue);

struct kth_purge {
    size_t size;        /* of this struct; set by kth_purge_init() */
    int state;          /* enum kth_job_state, but not executing */
    uint32_t limit;     /* jobs of one call: 1 to 1000, which is the default */
    uint64_t before_ms; /* finished jobs: only those that ended before this time; 0: all */
    uint64_t mark;      /* 0 before the first call, then as the last call left it */
    /* out */
    uint32_t removed; /* by this call */
    uint64_t left;    /* jobs in that state now, including those that came since the first call */
    bool more;        /* call again with the same struct */
};

KTH_API void kth_purge_init(struct kth_purge *purge);

/* Removes the jobs of a queue that are in one state, the oldest first. Waiting jobs are
 * cancelled by this. Call again with the same struct while @purge->more is set. Jobs that come
 * into the state after the first call are left alone. KTH_ERR_EXECUTING, KTH_ERR_NOT_FOUND. */
KTH_API KTH_MUST enum kth_status kth_queue_purge(struct kth_client *client, const char *queue,
                                                 struct kth_purge *purge);

/* --- wait, and follow --- */

/* Blocks until the job has ended (completed, cancelled or discarded), but at most for @wait_ms.
 * A fail-over does not interrupt it. *@job_out is then the job with its result; free it with
 * kth_job_free(). KTH_ERR_TIMEOUT: the job has not ended. KTH_ERR_NOT_FOUND: there is no such
 * job, or it has ended and was removed. */
KTH_API KTH_MUST enum kth_status kth_wait(struct kth_client *client, const struct kth_id *id,
                                          uint32_t wait_ms, struct kth_job **job_out);

#define KTH_EVENTS_NOW UINT64_MAX

struct kth_events_options {
    size_t size;
    uint64_t cursor;   /* 0: from the oldest event that is kept; KTH_EVENTS_NOW; or a list's */
    uint32_t limit;    /* of one list; 0: 1,000 */
    uint32_t wait_ms;  /* how long to wait for an event if there is none; 0: do not wait */
    const char *queue; /* only of this queue; NULL: any */
    int state;         /* only moves into this state; 0: any */
    struct kth_id job; /* only of this job; zero: any */
};

KTH_API void kth_events_options_init(struct kth_events_options *options);

struct kth_event {
    uint64_t seq; /* rises by one from event to event of the cluster */
    uint64_t at_ms;
    struct kth_id job;
    const char *queue; /* "" if the queue was deleted since */
    uint8_t event;     /* enum kth_job_event */
    uint8_t from;      /* enum kth_job_state; 0: the job is new */
    uint8_t to;
};

struct kth_event_list {
    size_t count; /* may be 0 before wait_ms is over: ask again with the cursor */
    struct kth_event *events;
    uint64_t cursor; /* of the next list */
};

/* What happened to jobs after a cursor, the oldest event first. The cluster keeps the last
 * 262,144 events, and a cursor is valid as long as its events are kept, also after a fail-over.
 * To get each event at least once, continue with the cursor of the last list that you have
 * processed. KTH_ERR_BEHIND: the next events are no longer kept, and options->cursor is set to
 * the oldest one that is. */
KTH_API KTH_MUST enum kth_status kth_events(struct kth_client *client,
                                            struct kth_events_options *options,
                                            struct kth_event_list **list_out);
KTH_API void kth_event_list_free(struct kth_event_list *list);

/* --- schedules: jobs made by the calendar --- */

/* What happens to times of a schedule that were missed by more than a minute. */
enum kth_missed {
    KTH_MISSED_SKIP = 0, /* no job is made for them */
    KTH_MISSED_ONCE = 1, /* one job is made, for the latest */
    KTH_MISSED_ALL = 2   /* a job is made for each of the latest 100 */
};

struct kth_new_schedule {
    size_t size;            /* of this struct; set by kth_new_schedule_init() */
    const char *name;       /* 1 to 128 bytes of [A-Za-z0-9._:/-] */
    const char *cron;       /* five fields, or @hourly, @daily, ... */
    const char *zone;       /* "Europe/Berlin"; NULL: UTC */
    uint8_t missed;         /* enum kth_missed; default: KTH_MISSED_ONCE */
    bool skip_overlap;      /* make no job while the last one has not ended */
    struct kth_new_job job; /* the job to make; its id, times, batch and out fields are ignored */
};

KTH_API void kth_new_schedule_init(struct kth_new_schedule *schedule);

/* Creates or changes a schedule; the same call again changes nothing. KTH_ERR_INVALID: a field
 * is out of range, the cron text cannot be read or never comes due, or the node does not know
 * the time zone; the words of the error say where. KTH_ERR_SCHEDULES: there are 10,000 already.
 * *@changed_out (may be NULL): whether this call changed something. */
KTH_API KTH_MUST enum kth_status kth_schedule_set(struct kth_client *client,
                                                  const struct kth_new_schedule *schedule,
                                                  bool *changed_out);

/* Deletes a schedule. The jobs that it made stay. KTH_ERR_NOT_FOUND: there is no schedule of
 * that name. */
KTH_API KTH_MUST enum kth_status kth_schedule_delete(struct kth_client *client, const char *name);

/* Pauses a schedule, or resumes it. A paused schedule makes no jobs, and does not make up for
 * them later. */
KTH_API KTH_MUST enum kth_status kth_schedule_pause(struct kth_client *client, const char *name,
                                                    bool paused);

/* Makes a job of the schedule now, even if it is paused. *@id_inout is the id of the job; if it
 * is zero, the library makes one. A second call with the same id finds the job of the first.
 * @state_out may be NULL. */
KTH_API KTH_MUST enum kth_status kth_schedule_run(struct kth_client *client, const char *name,
                                                  struct kth_id *id_inout, uint8_t *state_out);

#define KTH_SCHEDULE_PAST 16

struct kth_schedule_past {
    uint64_t occurrence_ms; /* the time that was due; 0: run by hand */
    uint64_t at_ms;         /* when the leader handled it */
    struct kth_id job;      /* zero: none was made */
    uint32_t missed;        /* how many times were missed, if that is the outcome */
    uint8_t outcome;        /* for kth_schedule_outcome_text() */
};

/* Fixed English text: "ran", "missed", ...; never NULL. */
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
    uint64_t due_at_ms; /* 0: not planned yet, or paused; KTH_NEVER */
    uint64_t jobs;      /* made so far */
    const char *queue;
    const char *worker;
    struct kth_bytes args;    /* left out in a list of several */
    struct kth_bytes options; /* tags, meta and unique key, as in struct kth_job */
    uint16_t priority;
    uint16_t max_attempts; /* 0: the queue's default, as below */
    uint32_t lease_ms;
    uint32_t past_count;
    struct kth_schedule_past past[KTH_SCHEDULE_PAST]; /* oldest first */
};

struct kth_schedule_list {
    size_t count;
    struct kth_schedule *schedules; /* by name */
    char *cursor;                   /* of the next page; NULL: this was the last */
};

/* A page of the schedules, without args; @cursor is NULL or from the page before. */
KTH_API KTH_MUST enum kth_status kth_schedules(struct kth_client *client, uint32_t limit,
                                               const char *cursor,
                                               struct kth_schedule_list **list_out);

/* One schedule, with args: a list of one. KTH_ERR_NOT_FOUND. */
KTH_API KTH_MUST enum kth_status kth_schedule(struct kth_client *client, const char *name,
                                              struct kth_schedule_list **list_out);
KTH_API void kth_schedule_list_free(struct kth_schedule_list *list);

/* --- who works --- */

/* A session belongs to a handle that claims jobs. A handle whose threads claim at the same time
 * has several. */
struct kth_session {
    struct kth_id id;
    uint64_t number; /* later sessions have higher ones; the history of a job names it */
    const char *name;
    const char *host;
    uint32_t pid;
    uint32_t ttl_ms; /* the session ends when it was silent for this time */
    uint32_t leases; /* jobs that it holds */
    uint64_t opened_at_ms;
};

struct kth_session_list {
    size_t count;
    struct kth_session *sessions; /* the oldest first */
    char *cursor;                 /* of the next page; NULL: this was the last */
};

/* A page of the sessions that are open, at most 1000. */
KTH_API KTH_MUST enum kth_status kth_sessions(struct kth_client *client, uint32_t limit,
                                              const char *cursor,
                                              struct kth_session_list **list_out);
KTH_API void kth_session_list_free(struct kth_session_list *list);

/* What an operator has asked of the session at @index of a list from kth_sessions() (enum
 * kth_wish). Since 0.2.0. */
KTH_API int kth_session_wish(const struct kth_session_list *list, size_t index);

/* Asks the worker of a session for @wish (enum kth_wish). The worker hears of it within 20 s. A
 * wish cannot be taken back: *@wish_out (may be NULL) is the one that holds now.
 * KTH_ERR_SESSION: there is no such session, or it has ended. KTH_ERR_VERSION: the cluster works
 * at feature level 1; the words of the error say what to do. Since 0.2.0. */
KTH_API KTH_MUST enum kth_status
kth_session_steer(struct kth_client *client, const struct kth_id *session, int wish, int *wish_out);

/* --- batches: jobs that belong together, and one that is made when all of them have ended --- */

/* How a batch must end for its completion job to be made. */
enum kth_batch_when {
    KTH_BATCH_WHEN_ENDED = 0, /* any */
    KTH_BATCH_WHEN_SUCCEEDED = 1,
    KTH_BATCH_WHEN_FAILED = 2
};

/* Fixed English text: "ended", "succeeded", "failed"; never NULL. */
KTH_API const char *kth_batch_when_text(int when);

struct kth_new_batch {
    size_t size;      /* of this struct; set by kth_new_batch_init() */
    struct kth_id id; /* zero: the library makes one and writes it here before the first try */
    const char *note; /* for people, at most 255 bytes; NULL: none */
    uint32_t need;    /* how many members must be completed for it to succeed; 0: all */
    /* The completion job: made when the batch ends, if it ends as `when` says. Without a worker
     * there is none. Its id, times, batch and out fields are ignored. */
    struct kth_new_job job;
    struct kth_id outer;  /* a batch that this one and its job are members of; zero: none */
    struct kth_id member; /* for a closed outer batch, as in struct kth_new_job */
    uint64_t member_token;
    uint8_t when; /* enum kth_batch_when; 0: however it ends, also if jobs failed */
};

KTH_API void kth_new_batch_init(struct kth_new_batch *batch);

/* Opens a batch. Until it is closed, jobs join it by their field `batch`, in any number of
 * calls. The same call again changes nothing. KTH_ERR_CONFLICT: the id belongs to another batch.
 * KTH_ERR_BATCHES: there are 100,000 already. KTH_ERR_LIMIT: there is no room for the completion
 * job, or batches are nested more than 8 deep. KTH_ERR_STATE: the outer batch is closed.
 * KTH_ERR_NOT_FOUND: there is no such outer batch. */
KTH_API KTH_MUST enum kth_status kth_batch_open(struct kth_client *client,
                                                struct kth_new_batch *batch);

/* The same for a batch that does not fail while members that failed can still be retried: it stays
 * closed, and succeeds when the last one is mended. It fails when so many of them were removed that
 * it cannot succeed any more. Since 0.3.0; needs feature level 3 (KTH_ERR_VERSION). */
KTH_API KTH_MUST enum kth_status kth_batch_open_patient(struct kth_client *client,
                                                        struct kth_new_batch *batch);

/* Closes a batch: it takes no more members from outside, and ends when all its members have
 * ended. A second call changes nothing. */
KTH_API KTH_MUST enum kth_status kth_batch_close(struct kth_client *client,
                                                 const struct kth_id *id);

/* Cancels a batch: it takes no more members and fails, and its completion job is not made.
 * Members that have not ended are cancelled; workers of those that run are asked to stop, as by
 * kth_cancel(). Batches within it go on. The library sends as many requests as are needed; a
 * second call changes nothing. KTH_ERR_STATE: the batch has ended without being cancelled. Since
 * 0.2.0; needs feature level 2 (KTH_ERR_VERSION). */
KTH_API KTH_MUST enum kth_status kth_batch_cancel(struct kth_client *client,
                                                  const struct kth_id *id);

/* Removes a batch that has ended. Without this call the cluster removes it after 7 days.
 * KTH_ERR_STATE: the batch has not ended. */
KTH_API KTH_MUST enum kth_status kth_batch_delete(struct kth_client *client,
                                                  const struct kth_id *id);

enum kth_batch_state {
    KTH_BATCH_OPEN = 1,
    KTH_BATCH_CLOSED = 2,
    KTH_BATCH_SUCCEEDED = 3, /* in this state and the next the batch has ended */
    KTH_BATCH_FAILED = 4
};

/* Fixed English text: "open", "closed", "succeeded", "failed"; never NULL. */
KTH_API const char *kth_batch_state_text(int state);

#define KTH_BATCH_FAILURES 16

struct kth_batch_failure {
    struct kth_id id; /* of a job, or of an inner batch */
    uint8_t state;    /* KTH_JOB_CANCELLED or _DISCARDED */
};

struct kth_batch {
    struct kth_id id;
    struct kth_id outer; /* zero: none */
    struct kth_id job;   /* the completion job; zero: none, or the batch ended otherwise */
    uint8_t state;       /* enum kth_batch_state */
    uint32_t need;       /* UINT32_MAX: it was cancelled */
    uint64_t members;    /* all that ever joined; the next three count those that have ended */
    uint64_t completed;  /* with inner batches that succeeded; failed ones count as discarded */
    uint64_t cancelled;
    uint64_t discarded;
    uint64_t opened_at_ms;
    uint64_t closed_at_ms;
    uint64_t ended_at_ms;
    const char *note;
    const char *queue; /* of its job; "" if there is none, like the worker */
    const char *worker;
    uint32_t failed_count;
    struct kth_batch_failure failed[KTH_BATCH_FAILURES]; /* the latest, oldest first */
    uint8_t when;                                        /* enum kth_batch_when */
};

struct kth_batch_list {
    size_t count;
    struct kth_batch *batches; /* the youngest first */
    char *cursor;              /* of the next page; NULL: this was the last */
};

/* A page of all batches; @cursor is NULL or from the page before. */
KTH_API KTH_MUST enum kth_status kth_batches(struct kth_client *client, uint32_t limit,
                                             const char *cursor, struct kth_batch_list **list_out);

/* One batch: a list of one. KTH_ERR_NOT_FOUND. */
KTH_API KTH_MUST enum kth_status kth_batch(struct kth_client *client, const struct kth_id *id,
                                           struct kth_batch_list **list_out);

/* Blocks until the batch has ended, but at most for @wait_ms. A fail-over does not interrupt it.
 * KTH_ERR_TIMEOUT: the batch has not ended. */
KTH_API KTH_MUST enum kth_status kth_batch_wait(struct kth_client *client, const struct kth_id *id,
                                                uint32_t wait_ms, struct kth_batch_list **list_out);
/* A page of the jobs of a batch, like kth_find(), but in all queues and states, one after the
 * other. KTH_ERR_NOT_FOUND. Since 0.2.0; needs feature level 2 (KTH_ERR_VERSION). */
KTH_API KTH_MUST enum kth_status kth_batch_jobs(struct kth_client *client, const struct kth_id *id,
                                                uint32_t limit, const char *cursor,
                                                struct kth_job_list **list_out);
KTH_API void kth_batch_list_free(struct kth_batch_list *list);

enum kth_before_kind {
    KTH_BEFORE_NOTHING = 0, /* the job follows no others; or their batch was removed */
    KTH_BEFORE_BATCH = 1,   /* the job was made when a batch ended; `jobs` are its members */
    /* `jobs` are those that the job waited for, or the members of a batch that the user may not
     * see. */
    KTH_BEFORE_JOBS = 2
};

struct kth_before {
    int kind; /* enum kth_before_kind */
    /* How many jobs are missing, because they were removed, or because the user may not inspect
     * their queues. The last page has the exact number. */
    uint64_t gone;
    struct kth_batch_list *batch; /* with KTH_BEFORE_BATCH a list of one, else NULL */
    struct kth_job_list *jobs;    /* with their results and errors, without their arguments */
};

/* A page of the jobs that came before the job @id: the members of the batch whose completion job
 * it is, or the jobs that it waited for. @cursor is NULL or from the page before. KTH_ERR_NOT_FOUND.
 * Since 0.3.0; the leader must run that release, too (KTH_ERR_FORMAT). */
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
    uint32_t level;       /* feature level on which all nodes have agreed */
    uint32_t level_known; /* highest feature level that the answering node knows */
};

/* Gets the counts of the whole cluster. */
KTH_API KTH_MUST enum kth_status kth_stats(struct kth_client *client, struct kth_stats *stats_out);

/* Raises the feature level for good. A node whose release does not know the level ends and
 * cannot start again: first ask each node for its level_known. *@level_out (may be NULL) is the
 * level afterwards. */
KTH_API KTH_MUST enum kth_status kth_upgrade(struct kth_client *client, uint32_t level,
                                             uint32_t *level_out);

/* Takes the next bytes of a backup. Return 0 to go on; anything else ends the backup. */
typedef int kth_backup_sink(void *context, const void *bytes, size_t size);

/* Gets the whole state of the cluster, while it serves clients, as bytes for `kathikond
 * --restore`. The state is that of a log entry at or after @index (0: a recent one; kth_stats()
 * gives the newest). *@index_out (may be NULL) is that entry. It comes from the node that the
 * handle is connected to, or else from a random one: to spare the leader, use a new handle.
 *
 * If @index came from the last kth_stats() on this handle, only nodes of that cluster are used.
 * If the handle lists a cluster that `kathikond --force-new-cluster` created and the cluster that
 * it replaced, only the new one is used. A fenced-off node serves a backup only after
 * kth_client_set_stale().
 *
 * The call blocks until everything has come. KTH_ERR_TIMEOUT: there was no progress for the
 * handle's timeout. KTH_ERR_CONFLICT: @index came from a replaced cluster, or no listed node
 * belongs to its cluster. KTH_ERR_NOT_FOUND: the node went away half-way; begin again from the
 * first byte. KTH_ERR_IO: @sink ended the backup. */
KTH_API KTH_MUST enum kth_status kth_backup(struct kth_client *client, uint64_t index,
                                            kth_backup_sink *sink, void *context,
                                            uint64_t *index_out);

struct kth_member {
    uint64_t id;
    bool voter;
    bool standby; /* has no vote for good; other members get one once they have the log */
    bool leader;
    bool self; /* the node that answered */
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

/* What one node knows of the cluster: the first that answers, leader or not. */
KTH_API KTH_MUST enum kth_status kth_cluster(struct kth_client *client,
                                             struct kth_member_list **list_out);
KTH_API void kth_member_list_free(struct kth_member_list *list);

/* Changes of the cluster itself, for operators. The leader makes one change at a time:
 * KTH_ERR_BUSY while another is in progress. After any failure the same call may be repeated: if
 * the change was made already, the answer is KTH_OK, and *@changed_out (may be NULL) is false.
 * kth_client_error() says why a change was refused. */

/* Makes node @id a member, which the other nodes reach at @address ("host:port"). The node must
 * run there with `join = yes` and an empty data folder. It gets a vote by itself once it has the
 * log (see kth_cluster()). KTH_ERR_EXISTS: the node is a member at another address, or another
 * member has this address. KTH_ERR_TIMEOUT: the node does not answer. KTH_ERR_REFUSED: it
 * belongs to another cluster. */
KTH_API KTH_MUST enum kth_status kth_cluster_add(struct kth_client *client, uint64_t id,
                                                 const char *address, bool *changed_out);

/* Removes node @id from the cluster. If it leads, it hands over leadership first. KTH_ERR_STATE:
 * no other node has a vote. KTH_ERR_TIMEOUT: too few of the other nodes are up. */
KTH_API KTH_MUST enum kth_status kth_cluster_remove(struct kth_client *client, uint64_t id,
                                                    bool *changed_out);

/* Takes member @id in again after it has lost its data folder, or was set up anew at another
 * @address. Once the node answers there, it is removed and added in one step. */
KTH_API KTH_MUST enum kth_status kth_cluster_replace(struct kth_client *client, uint64_t id,
                                                     const char *address, bool *changed_out);

/* With @voter false, member @id becomes a standby: it has all data and serves clients, but no
 * majority needs it. If it leads, it hands over leadership first. With true, it gets a vote once
 * it has the log. KTH_ERR_STATE: no other node has a vote. KTH_ERR_NOT_FOUND: the node is not a
 * member. */
KTH_API KTH_MUST enum kth_status kth_cluster_role(struct kth_client *client, uint64_t id,
                                                  bool voter, bool *changed_out);

/* Hands leadership to node @id; 0: to the other node that has most of the log.
 * KTH_ERR_NOT_FOUND: the node is not a member. KTH_ERR_TIMEOUT: the node could not take over,
 * and the leader stays. */
KTH_API KTH_MUST enum kth_status kth_cluster_transfer(struct kth_client *client, uint64_t id,
                                                      bool *changed_out);

/* Makes the leader take a snapshot now, so that the log before it can be removed. */
KTH_API KTH_MUST enum kth_status kth_cluster_snapshot(struct kth_client *client, bool *changed_out);

#ifdef __cplusplus
}
#endif

#endif
