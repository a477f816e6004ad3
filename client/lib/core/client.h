/* client.h - what a handle of the library is made of; the public calls are built on it.
 *
 * Any number of threads are inside at once: each call of the library is the thread's own, the engine is
 * shared (shared_engine.h), and words about a failure are kept for each thread. */
#ifndef KTH_CLIENT_LIB_CORE_CLIENT_H
#define KTH_CLIENT_LIB_CORE_CLIENT_H

#include <kathikon/kathikon.h>

#include <stdatomic.h>

#include "client/lib/core/claimed_set.h"
#include "client/lib/core/credential.h"
#include "client/lib/core/shared_engine.h"
#include "client/lib/core/spool_fallback.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/client/values/cursor.h"

#define CLIENT_ERROR_SIZE 512u

#define CLIENT_SNAPSHOT_MS_MAX 3600000u /* for a node to write its state down */

/* Claims of one handle that are on their way at once; further ones wait for their turn. */
#define CLIENT_LANES_MAX 64u

/* A session is made at random and opened by the first claim. An id whose opening is in doubt is kept
 * and opened again. Each has one claim on its way at a time, since a claim keeps its number until it is
 * answered; threads that claim at once have a session each. */
struct client_session {
    struct kth_id id; /* zero: none */
    bool busy;        /* a thread claims with it */
    bool open;        /* the cluster said so */
    uint64_t number;  /* that the cluster gave it: another one means that it had ended */
    _Atomic uint64_t
        sign_ms;       /* the last sign of life: when it was opened, also again, or a heartbeat */
    uint64_t claim_no; /* of the next claim, or of one whose outcome is not known yet */
    bool in_doubt;     /* it is one, or an opening: nobody has heard what the cluster gave */
    struct claimed_set given;
};

#define HOME_WORDS "the handle was used before fork(): a child opens its own"

/* The process that a handle belongs to: the first that uses it.
 *
 * A child of fork() has copies of its parent's handles, with the same connection and the same sessions: were
 * both to go on with one, each would take answers of the other, and jobs would be given to two processes. A
 * handle that was only opened before is at home wherever it is used, in parent and child, each with its own
 * copy. Any thread, without a lock: a lock that was held at the fork is held in the child for ever. */
struct home {
    atomic_uint_fast64_t family; /* os_family() of that process; 0: nobody has used it */
};

/* The handle is about to be used. False: it is another process's, and refuses with HOME_WORDS. */
bool home_enter(struct home *home);

/* True if another process has used it: this one may only let go of its copy. */
bool home_is_elsewhere(const struct home *home);

#define CLIENT_PROGRAM "libkathikon " KTH_VERSION /* for the logs of nodes */

struct kth_client {
    struct shared_engine share;
    struct home home;
    uint64_t number; /* no two handles of a process have the same */
    /* Inside share.lock, or of the thread that claims. */
    struct client_session lanes[CLIENT_LANES_MAX];
    uint64_t stats_index;      /* applied_index of the last kth_stats() */
    uint64_t stats_cluster_id; /* the cluster of that index, for kth_backup() */
    uint32_t timeout_ms_default;
    _Atomic uint32_t timeout_ms;
    uint32_t session_ttl_ms;
    struct tls *tls; /* NULL: plain TCP */
    struct credential credential;
    _Atomic bool stale;
    struct spool_fallback spare;
    char name[KTH_SESSION_NAME_MAX + 1];
};

/* The deadline of a call that begins now and may block for @wait_ms besides. */
uint64_t client_deadline_ms(const struct kth_client *client, uint32_t wait_ms);

/* Begins a public call: forgets this thread's last words about an error. False: KTH_ERR_MISUSE, for @client is
 * NULL or another process's. Nothing of the handle may be touched before. */
bool client_begin(struct kth_client *client) __attribute__((warn_unused_result));

/* Keeps words about a failure and returns @status. */
enum kth_status client_fail(struct kth_client *client, enum kth_status status, const char *format,
                            ...) __attribute__((format(printf, 3, 4)));

/* Runs @call, whose command is encoded, to its end; keeps its words if it failed. */
enum kth_status client_run(struct kth_client *client, struct call *call, uint64_t deadline_ms);

/* The same until the handle's time-out. client_tell() is for what has no result, and releases @call. */
enum kth_status client_ask(struct kth_client *client, struct call *call);
enum kth_status client_tell(struct kth_client *client, struct call *call);

/* Runs @count calls at once, each to its end. */
void client_run_all(struct kth_client *client, struct call *calls, size_t count,
                    uint64_t deadline_ms);

/* Initialises @call for a query that any node may answer, if the handle says so. */
void client_query(const struct kth_client *client, struct call *call);

/* The node's answer cannot be read: says so. */
enum kth_status client_fail_format(struct kth_client *client, const char *what);

/* What reading the answer to @what came to, in words; @lack is what there was no memory for. */
enum kth_status client_unread(struct kth_client *client, enum kth_status status, const char *what,
                              const char *lack);

/* Begins a public call about the job @id. False: KTH_ERR_MISUSE, and nothing is to be released. */
bool client_begin_job(struct kth_client *client, const struct kth_id *id, struct call *call);

/* Runs @call, whose result says where a job is now, and releases it. @state_out may be NULL. */
enum kth_status client_move(struct kth_client *client, struct call *call, const char *what,
                            uint8_t *state_out);

/* Encodes the command that opens @session, shown under @name; @version as in struct command_session_open. */
void client_open_encode(const char *name, uint32_t ttl_ms, const struct kth_id *session,
                        uint8_t version, struct buffer *to);

/* The same for a session of this handle. A zero id is made first. */
void client_session_encode(const char *name, uint32_t ttl_ms, struct client_session *session,
                           struct buffer *to);

/* A session for one claim, in the caller's hands until it is put back. NULL: all are busy, and none
 * became free until @deadline_ms. One whose last claim is in doubt, so that its jobs are heard of; else
 * the first that is free, so that few are opened. */
struct client_session *client_lane_take(struct kth_client *client, uint64_t deadline_ms);
void client_lane_put(struct kth_client *client, struct client_session *session);

/* How often a session of @ttl_ms (0: the default) gives a sign of life: a claim that waits is none. */
uint32_t client_sign_ms(uint32_t ttl_ms);

/* True if @session is open and needs no sign of life yet. */
bool client_session_is_fresh(const struct client_session *session, uint32_t ttl_ms,
                             uint64_t now_ms);

/* Takes the answer to its opening, asked for at @asked_ms. False: it had ended, and its leases with it. */
bool client_session_opened(struct client_session *session, struct slice answer, uint64_t asked_ms);

/* The same for a heartbeat that was asked for at @asked_ms: if the session is still @id, it needs no other
 * sign of life for a while. Each of them is an entry in the log of a cluster that may have nothing else to do. */
void client_session_beaten(struct client_session *session, const struct kth_id *id,
                           uint64_t asked_ms);

/* The end of the next piece of a wait until @until_ms: after it the session gives a sign of life. */
uint64_t client_piece_ms(uint32_t ttl_ms, uint64_t now_ms, uint64_t until_ms);

/* True if a claim that waited until @piece_ms and got nothing is to be made again for the rest. One that
 * @repeated another does not wait if that one's jobs have gone back meanwhile. */
bool client_waits_on(bool repeated, uint64_t piece_ms, uint64_t now_ms, uint64_t until_ms);

/* Opens @session, which is in the caller's hands, unless it is fresh. Opening it again renews no lease:
 * who holds jobs has to say so with heartbeats. KTH_ERR_SESSION: it had ended, and is forgotten. */
enum kth_status client_session_open(struct kth_client *client, struct client_session *session,
                                    uint64_t deadline_ms);

/* True if the cluster may know @session: it is to be ended. */
bool client_session_is_known(const struct client_session *session);

/* The session, which is in the caller's hands, has ended: the next claim makes another. */
void client_session_forget(struct kth_client *client, struct client_session *session);

/* The same for the one that had the id @id, unless a thread claims with it: that one then hears of it. */
void client_session_ended(struct kth_client *client, struct client_session *session,
                          const struct kth_id *id);

/* Reads a claim's options; its session and number stay zero, and the names of queues the caller's. Else
 * what is wrong with them, as fixed text. */
enum kth_status client_claim_read(const struct kth_claim_options *options,
                                  struct command_claim *command, const char **why_out);

/* What a fail's options mean; the reason stays the caller's. */
void client_fail_read(const struct kth_fail_options *options, const struct kth_id *id,
                      uint64_t token, struct command_fail *fail_out);

/* Decodes the body of the answer to a get; for kth_job_free(). KTH_ERR_FORMAT, KTH_ERR_NOMEM. */
enum kth_status client_job_read(struct slice body, struct kth_job **job_out);

/* Forgets all about @session: the next claim makes another. Inside share.lock, if there is one. */
void client_session_clear(struct client_session *session);

/* A claim of @session ended with @status, or its opening in vain; @list is what a claim gave with KTH_OK.
 * Without the jobs in the caller's hands its number stays, and so do the jobs. Inside share.lock, likewise. */
void client_session_claimed(struct client_session *session, enum kth_status status,
                            const struct kth_claimed_list *list);

/* Ends the leases of jobs, all at once: they have failed for @reason, or, if that is NULL, go back, so that others run them
 * now. If no node takes one, its lease runs out. */
void client_end_leases(struct kth_client *client, const struct kth_held *jobs, size_t count,
                       const char *reason, uint64_t deadline_ms);

/* kth_wish(), which has begun. *@heard_out: the cluster has heard of each session, and there is one. */
enum kth_status client_wish(struct kth_client *client, int *wish_out, bool *heard_out);

/* What @filter (may be NULL) means; points into it. The cluster refuses what is too long. */
void client_dead_filter(const struct kth_dead_filter *filter, struct dead_filter *filter_out);

/* Decodes a job's record, the answer to @what, into memory that kth_job_free() frees. */
enum kth_status client_job_decode(struct kth_client *client, struct slice body, const char *what,
                                  struct kth_job **job_out);

/* The first @size_max bytes of @reason that the cluster keeps, not cut inside a character. */
struct slice client_reason(const char *reason);

#endif
