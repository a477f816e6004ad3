/* client.h - Internals of the blocking client handle, shared by the public calls.
 *
 * Any number of threads may use a handle at once. Each thread owns its calls and its last error
 * message, and all threads share one engine (shared_engine.h). */
#ifndef KTH_CLIENT_LIB_CORE_CLIENT_H
#define KTH_CLIENT_LIB_CORE_CLIENT_H

#include <kathikon/kathikon.h>

#include <stdatomic.h>

#include "client/lib/core/claimed_set.h"
#include "client/lib/core/credential.h"
#include "client/lib/core/shared_engine.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/client/values/cursor.h"

#define CLIENT_ERROR_SIZE 512u

#define CLIENT_SNAPSHOT_MS_MAX 3600000u /* How long a node may take to write a snapshot. */

/* Maximum concurrent claims per handle. Further claims wait. */
#define CLIENT_SESSIONS_MAX 64u

/* A worker session. It gets a random id and is opened by the first claim. If the outcome of the
 * open-session request is unknown, the request is retried with the same id. Only the thread that has
 * acquired a session claims with it, so concurrent calls of kth_claim() use separate sessions. */
struct client_session {
    struct kth_id id; /* Zero: no session. */
    bool busy;        /* A thread has acquired the session. */
    bool open;        /* The cluster has confirmed the session. */
    /* The session's number, assigned by the cluster. If a later response has a different number,
     * the session expired and was recreated. */
    uint64_t number;
    /* Time of the last keepalive. Both an open-session request and a heartbeat count as
     * keepalives. */
    _Atomic uint64_t keepalive_ms;
    /* Sequence number of the next claim. After an unknown outcome, the next claim reuses the
     * number. */
    uint64_t claim_no;
    bool in_doubt; /* The outcome of the last claim or open-session request is unknown. */
    struct claimed_set claimed_jobs;
    /* A heartbeat found unknown leases, but could not release them because a claim was in flight. */
    _Atomic bool may_have_orphans;
};

#define FORK_GUARD_ERROR "the handle was used before fork(); the child must open its own handle"

/* Fork guard: records the process that first used a handle.
 *
 * A child of fork() inherits its parent's handles, including their connections and sessions. If
 * both processes used a handle, each would read the other's responses, and a job could run in both.
 * A handle that was opened but not used before the fork works in both processes.
 *
 * The guard is lock-free, because a lock that is held during fork() stays locked in the child. */
struct fork_guard {
    atomic_uint_fast64_t
        generation; /* os_fork_generation() of the owning process. 0: not used yet. */
};

/* Claims the handle for this process. Returns false if another process has already used it, in
 * which case the caller fails with FORK_GUARD_ERROR. */
bool fork_guard_enter(struct fork_guard *fork_guard);

/* Returns true if another process has used the handle. This process may then only free its copy. */
bool fork_guard_is_foreign(const struct fork_guard *fork_guard);

#define CLIENT_PROGRAM "libkathikon " KTH_VERSION /* Identifies the client in node logs. */

/* What calls/refill.c remembers about a closed batch that a program fills again. */
struct refill {
    struct refill *next;
    struct kth_id batch;
    uint64_t unknown; /* The jobs so far that the batch does not have. */
    size_t key_count;
    size_t capacity;
    uint64_t keys[]; /* An open-addressing set of the hashes of their unique keys. 0 is empty. */
};

/* See kth_client_set_spool(). */
struct spool_fallback {
    bool is_set;
    int folder;
    _Atomic uint64_t try_ms; /* When to try the cluster again. 0: the cluster is reachable. */
};

struct kth_client {
    struct shared_engine engine;
    struct fork_guard fork_guard;
    uint64_t number; /* Unique within the process. */
    /* Protected by engine.lock, or owned by the thread that acquired the session. */
    struct client_session sessions[CLIENT_SESSIONS_MAX];
    uint64_t stats_index;      /* applied_index from the last kth_stats(). */
    uint64_t stats_cluster_id; /* The cluster that reported that index, for kth_backup(). */
    uint32_t timeout_ms_default;
    _Atomic uint32_t timeout_ms;
    uint32_t session_ttl_ms;
    struct tls *tls; /* NULL: plain TCP. */
    struct credential credential;
    _Atomic bool stale;
    /* See struct call. Only the CLI sets this. The args of a hidden schedule are then NULL. */
    bool accepts_hidden;
    bool wants_links; /* See struct call. Only the CLI sets this. */
    struct spool_fallback spool_fallback;
    struct refill *refills; /* Protected by engine.lock. */
    /* If set, all bulk calls count as parts of one request. Only for a single-threaded program. */
    struct call_sequence *bulk_sequence;
    char name[KTH_SESSION_NAME_MAX + 1];
};

/* Returns the deadline of a call that starts now and may wait an additional @wait_ms. */
uint64_t client_deadline_ms(const struct kth_client *client, uint32_t wait_ms);

/* Starts a public call and clears this thread's error message. Call it before touching the handle.
 * Returns false if @client is NULL or belongs to another process. The caller then returns
 * KTH_ERR_MISUSE. */
bool client_begin(struct kth_client *client) __attribute__((warn_unused_result));

/* Sets this thread's error message and returns @status. */
enum kth_status client_fail(struct kth_client *client, enum kth_status status, const char *format,
                            ...) __attribute__((format(printf, 3, 4)));

/* Runs the encoded @call to completion and returns its status. Sets the error message on
 * failure. */
enum kth_status client_run(struct kth_client *client, struct call *call, uint64_t deadline_ms);

/* Run @call with the handle's timeout. client_request_and_release() also releases @call, and is
 * meant for commands without a result. */
enum kth_status client_request(struct kth_client *client, struct call *call);
enum kth_status client_request_and_release(struct kth_client *client, struct call *call);

/* Runs @count calls concurrently and waits for all of them. */
void client_run_all(struct kth_client *client, struct call *calls, size_t count,
                    uint64_t deadline_ms);

/* Initializes @call as a query. The query is a stale read if the handle has stale reads enabled. */
void client_query(const struct kth_client *client, struct call *call);

/* Reports that the response to @what is malformed. Returns KTH_ERR_FORMAT. */
enum kth_status client_fail_format(struct kth_client *client, const char *what);

/* Sets the error message if @status shows that the response to the request @what could not be
 * decoded, and returns @status. An out-of-memory message names @allocation, such as "the list". */
enum kth_status client_decode_status(struct kth_client *client, enum kth_status status,
                                     const char *what, const char *allocation);

/* Starts a public call on job @id and initializes @call. Returns false on misuse, in which case
 * there is nothing to release. */
bool client_begin_job(struct kth_client *client, const struct kth_id *id, struct call *call);

/* Starts a public call and validates the name @queue. Sets the error message on failure. */
enum kth_status client_begin_queue(struct kth_client *client, const char *queue,
                                   struct slice *name_out);
/* Runs and releases @call, whose result is a job's new state. @state_out may be NULL. */
enum kth_status client_request_state(struct kth_client *client, struct call *call, const char *what,
                                     uint8_t *state_out);

/* Encodes the command that opens @session under @name. For @version, see struct
 * command_session_open. */
void client_open_encode(const char *name, uint32_t ttl_ms, const struct kth_id *session,
                        uint8_t version, struct buffer *to);

/* Encodes the command that opens one of the handle's sessions, generating its id if necessary. */
void client_session_encode(const char *name, uint32_t ttl_ms, struct client_session *session,
                           struct buffer *to);

/* Acquires a session for one claim. The caller owns the session until client_session_release().
 * Prefers a session whose last claim has an unknown outcome, so that the new claim recovers any
 * jobs that were leased. Otherwise takes the first free session, which keeps the number of open
 * sessions low. Returns NULL if no session becomes free before @deadline_ms. */
struct client_session *client_session_acquire(struct kth_client *client, uint64_t deadline_ms);
void client_session_release(struct kth_client *client, struct client_session *session);

/* Returns the keepalive interval for a session with @ttl_ms (0 for the default). A waiting claim
 * does not count as a keepalive. */
uint32_t client_keepalive_ms(uint32_t ttl_ms);

/* Returns true if @session is open and needs no keepalive yet. */
bool client_session_is_fresh(const struct client_session *session, uint32_t ttl_ms,
                             uint64_t now_ms);

/* Records the response to an open-session request that was sent at @sent_ms. Returns false if the
 * session had expired and lost its leases. */
bool client_session_opened(struct client_session *session, struct slice answer, uint64_t sent_ms);

/* Counts a heartbeat sent at @sent_ms as a keepalive, if the session still has the id @id. This
 * avoids extra open-session requests, each of which would add a log entry to an otherwise idle
 * cluster. */
void client_session_record_keepalive(struct client_session *session, const struct kth_id *id,
                                     uint64_t sent_ms);

/* Splits a long wait that lasts until @until_ms into intervals, and returns when the next interval
 * ends. The session sends a keepalive between intervals. */
uint64_t client_wait_interval_end_ms(uint32_t ttl_ms, uint64_t now_ms, uint64_t until_ms);

/* Returns true if a claim that returned no jobs should be sent again to wait until @until_ms.
 * @piece_ms is when the claim's own long poll was due to end. @repeated is true if the claim reused
 * the sequence number of an earlier claim. The cluster responds to such a claim immediately, with
 * no jobs if the earlier claim's jobs have been requeued. */
bool client_should_wait_again(bool repeated, uint64_t piece_ms, uint64_t now_ms, uint64_t until_ms);

/* Sends an open-session request for the acquired @session, unless the session is open and needs no
 * keepalive yet. The request keeps the session alive, but only heartbeats renew leases. If the
 * session had expired, resets the session and returns KTH_ERR_SESSION. */
enum kth_status client_session_open(struct kth_client *client, struct client_session *session,
                                    uint64_t deadline_ms);

/* Returns true if the cluster may have a record of @session. Such a session must be ended when the
 * handle closes. */
bool client_session_is_known(const struct client_session *session);

/* Resets an acquired session that has ended, so that the next claim opens a new one. */
void client_session_forget(struct kth_client *client, struct client_session *session);

/* Resets @session after the cluster reported that session @id has ended, unless @session has a new
 * id by now. Skips a session with a claim in flight, because that claim will get the same error. */
void client_session_ended(struct kth_client *client, struct client_session *session,
                          const struct kth_id *id);

struct client_claim {
    struct command_claim command;
    /* End of this request's long poll. kth_claim() splits a long wait into several requests. */
    uint64_t wait_until_ms;
};

/* Initializes @call to send @claim, which must outlive the call. */
void client_claim_init_call(struct client_claim *claim, struct call *call);

/* Validates @options and fills in @command, except for its session and claim number. The queue
 * names are borrowed. On error, sets *@why_out to a static message. */
enum kth_status client_claim_read(const struct kth_claim_options *options,
                                  struct command_claim *command, const char **why_out);

/* Returns the full record of a @job from a claim. The record points into the claim's list. */
struct claimed_job client_claimed_record(const struct kth_claimed *job);

/* Encodes the command of kth_snooze_with(). */
void client_encode_snooze(struct buffer *to, const struct kth_held *lease, uint64_t delay_ms,
                          enum kth_throttle throttle, const char *reason);

/* Converts @options to a fail command. The reason is borrowed. */
void client_fail_read(const struct kth_fail_options *options, const struct kth_id *id,
                      uint64_t token, struct command_fail *fail_out);

/* Decodes a job record into memory for kth_job_free(). Fails with KTH_ERR_FORMAT or
 * KTH_ERR_NOMEM. */
enum kth_status client_job_read(struct slice body, struct kth_job **job_out);

/* Clears all state of @session. On a blocking handle, the caller holds engine.lock. */
void client_session_clear(struct client_session *session);

/* Records the @status of a claim or of a failed open-session request. @list is the result of a
 * successful claim. The claim number advances only if there is a list, so a retry returns the same
 * jobs. On a blocking handle, the caller holds engine.lock. */
void client_session_claimed(struct client_session *session, enum kth_status status,
                            const struct kth_claimed_list *list);

/* Fails @jobs with @reason, or requeues them if @reason is NULL. The requests run concurrently. If
 * a request does not reach a node, that job's lease simply expires. */
void client_end_leases(struct kth_client *client, const struct kth_held *jobs, size_t count,
                       const char *reason, uint64_t deadline_ms);

/* Implements kth_heartbeat(). If @has_orphans is not NULL, orphaned leases stay in the list, and the
 * function sets *@has_orphans instead of releasing them. */
enum kth_status client_heartbeat_run(struct kth_client *client, _Atomic bool *has_orphans,
                                     struct kth_held_list **list_out);

/* Implements kth_wish() after client_begin(). Sets *@heard_out if there is at least one session and
 * the request kept every session alive. */
enum kth_status client_wish(struct kth_client *client, int *wish_out, bool *heard_out);

/* Validates @change and fills in @command_out, except for its id. The queue name is borrowed. Sets the
 * error message on failure. */
enum kth_status client_change_read(struct kth_client *client, const struct kth_change *change,
                                   struct command_change *command_out);

/* Converts @filter, which may be NULL, and borrows its strings. The cluster checks their
 * lengths. */
void client_dead_filter(const struct kth_dead_filter *filter, struct dead_filter *filter_out);

/* Borrows the key @group for a filter, or stores an empty slice if @group is NULL. Returns
 * KTH_ERR_INVALID for an invalid key, because an empty key would select every job. */
enum kth_status client_group_filter(struct kth_client *client, const char *group,
                                    struct slice *key_out);

/* These functions work like kth_dead_list() and kth_dead_run(), but select only the jobs of @group
 * unless it is NULL. */
struct dead_group_filter {
    const struct kth_dead_filter *jobs;
    const char *group;
};
enum kth_status client_dead_list(struct kth_client *client, struct dead_group_filter filter,
                                 uint32_t limit, const char *cursor,
                                 struct kth_job_list **list_out);
/* Also asks for a report unless @report_out is NULL. */
enum kth_status client_dead_run(struct kth_client *client, struct kth_dead_run *run,
                                const char *group, struct retry_report *report_out);

/* Like client_job_read(), but sets an error message that names the request @what. */
enum kth_status client_job_decode(struct kth_client *client, struct slice body, const char *what,
                                  struct kth_job **job_out);

/* Returns @reason truncated at a character boundary to the length that the cluster stores. */
struct slice client_reason(const char *reason);

/* Works like kth_group_jobs(). With `matches_label`, an SQS message's label replaces its task name. */
struct job_list_filter {
    const struct kth_group_filter *jobs;
    bool matches_label;
};
enum kth_status client_job_list(struct kth_client *client, struct job_list_filter by,
                                uint32_t limit, const char *cursor, struct kth_job_list **list_out);

#endif
