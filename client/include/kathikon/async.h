/* async.h - Non-blocking client API that runs on the caller's libuv loop.
 *
 * A handle pipelines its calls on one connection. It finds the leader, backs off and fails over as
 * described in kathikon.h. Calls made in the same event-loop iteration are sent together.
 *
 * Threads: use this API only on the loop's thread. A handle keeps the loop alive only while calls
 * are in flight.
 *
 * Processes: the rules in kathikon.h apply. A child of fork() that continues to use the loop must
 * call uv_loop_fork() first. The parent's calls get no callback in the child.
 *
 * Callbacks: a call that returns KTH_OK gets exactly one callback. The callback always runs from
 * the loop, never from inside the call. A call that returns an error gets no callback, and
 * kth_async_error() describes the error. A callback may use any function in this header, even
 * kth_async_close().
 *
 * Ownership: the library keeps no pointers to arguments except the array passed to
 * kth_async_enqueue() or kth_async_complete(). The library writes to that array until the callback
 * runs. The contents of a result are freed after the callback. To keep a result's list or job, copy
 * the pointer and set that field of the result to NULL.
 *
 * Deadlines: each call has its own timeout_ms, where 0 means the handle's default. If a write's
 * outcome is unknown at the deadline, the status is KTH_ERR_UNKNOWN. Retry with the same job id or
 * lease token. If the write definitely had no effect, the status is KTH_ERR_TIMEOUT.
 *
 * Backpressure: while in_flight_max calls are in flight, new calls are rejected with
 * KTH_ERR_OVERLOADED. Retry a rejected call from the callback of an earlier call.
 *
 * Errors: any call can return KTH_ERR_MISUSE or KTH_ERR_NOMEM, and returns KTH_ERR_CLOSED after
 * kth_async_close(). The callback receives the status that the blocking call of the same name would
 * return. Since 0.1.0. */
#ifndef KATHIKON_ASYNC_H
#define KATHIKON_ASYNC_H

#include <uv.h>

#include <kathikon/checkpoint.h>
#include <kathikon/groups.h>
#include <kathikon/kathikon.h>

#ifdef __cplusplus
extern "C" {
#endif

struct kth_async;

struct kth_async_options {
    size_t size;         /* Set by kth_async_options_init(). */
    const char *nodes;   /* See struct kth_client_options. */
    uint32_t timeout_ms; /* Default deadline of a call. Default: 30,000. */
    /* Time limit for connecting to one node. The handshake then gets the same limit again. Default:
     * 2,000. If several nodes are listed, the limit is capped at half the time until the deadline
     * of the pending calls, which leaves time to try another node. */
    uint32_t connect_timeout_ms;
    const char *name;        /* Shown to operators. NULL: the program's name. */
    uint32_t session_ttl_ms; /* Session timeout. 0: 60,000. */
    uint32_t in_flight_max;  /* Maximum number of calls in flight. Default: 4,096. */
    const char *tls_ca;      /* For the three TLS files, see struct kth_client_options. */
    const char *tls_cert;
    const char *tls_key;
};

KTH_API void kth_async_options_init(struct kth_async_options *options);

struct kth_async_result {
    enum kth_status status;
    const char *words; /* Error message, or "" on success. Valid only during the callback. */
    uint8_t state;     /* The job's new state, after a fail or cancel_job call. */
    struct kth_claimed_list *claimed; /* Set by a successful claim. */
    struct kth_held_list *held;       /* Set by a successful heartbeat. */
    struct kth_job *job;              /* Set by a successful get. */
};

/* Receives the result of a call. */
typedef void kth_async_done(struct kth_async *async, struct kth_async_result *result, void *data);

/* Parameters common to all calls. If `done` is NULL, there is no callback. */
struct kth_async_call {
    kth_async_done *done;
    void *data;
    uint32_t timeout_ms; /* 0: the handle's default. */
    uint64_t ticket;     /* Output: identifies the call for kth_async_abandon(). */
};

/* Creates a handle on @loop without connecting. Returns the same codes as kth_client_open(). */
KTH_API KTH_MUST enum kth_status kth_async_open(uv_loop_t *loop,
                                                const struct kth_async_options *options,
                                                struct kth_async **async_out,
                                                const char **error_out);

/* Set the access token, like kth_client_set_token() and kth_client_set_token_file(). Since
 * 0.2.0. */
KTH_API KTH_MUST enum kth_status kth_async_set_token(struct kth_async *async, const char *token);
KTH_API KTH_MUST enum kth_status kth_async_set_token_file(struct kth_async *async,
                                                          const char *path);

/* Closes a handle. Does nothing if @async is NULL.
 *
 * First, every call in flight gets its callback, with KTH_ERR_UNKNOWN if the call may have taken
 * effect or KTH_ERR_CLOSED if it did not. Next, the session ends and its jobs are requeued, which
 * takes at most a second. Finally, the handle is freed and @closed is called, unless it is NULL. */
KTH_API void kth_async_close(struct kth_async *async, void (*closed)(void *data), void *data);

/* Returns the error message of the last call, or "" if that call returned KTH_OK. */
KTH_API const char *kth_async_error(const struct kth_async *async);

/* Returns the number of calls in flight. */
KTH_API size_t kth_async_open_count(const struct kth_async *async);

/* Stops waiting for the call with @ticket. The call's callback runs soon, and receives the call's
 * outcome if the outcome is already known. Otherwise the callback receives KTH_ERR_CLOSED if the
 * call definitely had no effect, or KTH_ERR_UNKNOWN if it may have. Returns KTH_ERR_NOT_FOUND if
 * the call has already finished. */
KTH_API KTH_MUST enum kth_status kth_async_abandon(struct kth_async *async, uint64_t ticket);

/* Enqueues jobs in one request. Each job's status is set when the callback runs. Returns
 * KTH_ERR_TOO_LARGE if there are more than 1000 jobs or they total more than about 4 MiB. */
KTH_API KTH_MUST enum kth_status kth_async_enqueue(struct kth_async *async,
                                                   struct kth_new_job *jobs, size_t count,
                                                   struct kth_async_call *call);

/* Works like kth_async_enqueue(), but jobs[i] gets rules[i]. @rules may be NULL. Calls in flight can
 * overtake each other, so wait for the callback before you enqueue more jobs of an ordered group.
 * Since 0.4.0. */
KTH_API KTH_MUST enum kth_status kth_async_enqueue_with(struct kth_async *async,
                                                        struct kth_new_job *jobs,
                                                        const struct kth_job_rules *rules,
                                                        size_t count, struct kth_async_call *call);

/* Claims jobs. Returns KTH_ERR_BUSY if another claim is in flight. If a claim's outcome is unknown,
 * the next claim receives any jobs that the earlier claim leased. If you send a heartbeat before
 * the next claim, those jobs are requeued instead. */
KTH_API KTH_MUST enum kth_status kth_async_claim(struct kth_async *async,
                                                 const struct kth_claim_options *options,
                                                 struct kth_async_call *call);

/* Marks up to 1000 jobs as completed. Each job's status is set when the callback runs. */
KTH_API KTH_MUST enum kth_status kth_async_complete(struct kth_async *async, struct kth_done *done,
                                                    size_t count, struct kth_async_call *call);

/* These functions work like the blocking calls of the same names. */
KTH_API KTH_MUST enum kth_status kth_async_fail(struct kth_async *async, const struct kth_id *id,
                                                uint64_t token,
                                                const struct kth_fail_options *options,
                                                struct kth_async_call *call);
KTH_API KTH_MUST enum kth_status kth_async_snooze(struct kth_async *async, const struct kth_id *id,
                                                  uint64_t token, uint64_t delay_ms,
                                                  struct kth_async_call *call);
KTH_API KTH_MUST enum kth_status
kth_async_snooze_with(struct kth_async *async, const struct kth_id *id, uint64_t token,
                      uint64_t delay_ms, enum kth_throttle throttle, const char *reason,
                      struct kth_async_call *call);
KTH_API KTH_MUST enum kth_status kth_async_release(struct kth_async *async, const struct kth_id *id,
                                                   uint64_t token, struct kth_async_call *call);
KTH_API KTH_MUST enum kth_status kth_async_extend(struct kth_async *async, const struct kth_id *id,
                                                  uint64_t token, uint32_t lease_ms,
                                                  struct kth_async_call *call);
KTH_API KTH_MUST enum kth_status kth_async_progress(struct kth_async *async,
                                                    const struct kth_id *id, uint64_t token,
                                                    uint8_t percent, const char *note,
                                                    struct kth_async_call *call);

/* Renews all of the handle's leases. Returns KTH_ERR_SESSION immediately if the handle has never
 * claimed or its session has ended. */
KTH_API KTH_MUST enum kth_status kth_async_heartbeat(struct kth_async *async,
                                                     struct kth_async_call *call);

/* These functions work like kth_cancel() and kth_get(). */
KTH_API KTH_MUST enum kth_status kth_async_cancel_job(struct kth_async *async,
                                                      const struct kth_id *id, bool request,
                                                      struct kth_async_call *call);
KTH_API KTH_MUST enum kth_status kth_async_get(struct kth_async *async, const struct kth_id *id,
                                               struct kth_async_call *call);

/* These functions work like kth_checkpoint_save() and kth_checkpoint_load(). A successful load sets
 * *@checkpoint_out before the callback runs. Free it with kth_checkpoint_free(). Since 0.4.0. */
KTH_API KTH_MUST enum kth_status kth_async_checkpoint_save(struct kth_async *async,
                                                           const struct kth_checkpoint *checkpoint,
                                                           struct kth_async_call *call);
KTH_API KTH_MUST enum kth_status kth_async_checkpoint_load(struct kth_async *async,
                                                           const struct kth_id *id,
                                                           struct kth_bytes **checkpoint_out,
                                                           struct kth_async_call *call);

#ifdef __cplusplus
}
#endif

#endif
