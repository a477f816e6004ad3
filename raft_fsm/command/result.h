/* result.h - The binary encoding of the results of commands and queries.
 *
 * Applying a log entry produces one result per command, in order. A result is an 8-byte header {u32
 * body size, u16 command type, u16 status} and a body. If the status is not KTH_OK, the body is an
 * error message {u16 size, bytes}, which may be empty.
 *
 * Decoders check every length, and decoded slices point into the input. All functions are
 * thread-safe and do no I/O. */
#ifndef KTH_RAFT_FSM_COMMAND_RESULT_H
#define KTH_RAFT_FSM_COMMAND_RESULT_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_record.h"

#define RESULT_HEADER_BYTES 8u

struct result_header {
    uint16_t type;
    enum kth_status status;
    struct slice body;
    struct slice text; /* The error message, if status is not KTH_OK. */
};

/* Appends a result that contains only a status. If @status is not KTH_OK, includes the error
 * message @text, which may be NULL. */
void result_encode_status(struct buffer *to, uint16_t type, enum kth_status status,
                          const char *text);

/* Starts a KTH_OK result and returns the offset to pass to result_end(). Write the body with
 * buffer_put_*() between the two calls. If the result does not fit, result_end() discards it and
 * the buffer is marked as failed. */
size_t result_begin(struct buffer *to, uint16_t type);
void result_end(struct buffer *to, size_t begin);

/* Reads the next result from @stream, which holds the results of a log entry. Returns
 * KTH_ERR_FORMAT if no complete result remains. */
enum kth_status result_split(struct reader *stream, struct slice *result_out);

/* Decodes a result's header. Returns KTH_ERR_FORMAT for truncated input, trailing bytes or an
 * unknown status. */
enum kth_status result_decode(struct slice result, struct result_header *header_out);

/* Reads the next result from the body of an ACTIONS result. If that result is missing or malformed,
 * the returned status is KTH_ERR_UNKNOWN. */
struct result_header action_result_next(struct reader *results);

/* One item in the result of ENQUEUE or COMPLETE. The body is a u16 count followed by {u16 status,
 * u8 state, u16 text size, text} for each item. For an enqueue, the status means:
 *
 * - KTH_OK: the job was created.
 * - KTH_ERR_EXISTS: the same job was enqueued before. `state` is its current state, or 0 if it has
 *   finished and been removed.
 * - KTH_ERR_DUPLICATE: another job holds the unique key. `state` is the holder's state, and the
 *   holder's id follows the text. The text ITEM_TEXT_FOLLOWS means that the job is stored anyway.
 * - KTH_ERR_CONFLICT, KTH_ERR_INVALID or KTH_ERR_LIMIT: the job was not stored.
 *
 * In the result of an ENQUEUE of version 3, the id of each job follows the last item. */
struct item_result {
    enum kth_status status;
    uint8_t state; /* enum kth_job_state after the command, or 0 if there is no such job. */
    struct slice text;
    struct kth_id holder; /* Zero unless the status is KTH_ERR_DUPLICATE. */
    /* The id under which the cluster stored or looked for the job. Only item_results_next() sets
     * this field. It is zero if the result has no ids. */
    struct kth_id id;
};

/* The text of a duplicate that is stored as a batch's member, and waits for the holder. Results cannot
 * grow, and earlier clients must still see a duplicate, so this text must never change. */
#define ITEM_TEXT_FOLLOWS "another job holds the unique key, so the member waits for that job"

/* Returns the id under which the duplicate @item is stored as a member, or NULL if it is not. @sent is
 * the id in the request. */
const struct kth_id *item_result_member(const struct item_result *item, const struct kth_id *sent);

/* Appends one item. For KTH_ERR_DUPLICATE, the caller must then append the holder's id. */
void item_result_encode(struct buffer *to, enum kth_status status, uint8_t state, const char *text);
bool item_result_next(struct reader *body, struct item_result *item_out);

/* An iterator over the whole body of such a result. */
struct item_results {
    struct reader items;
    struct reader ids; /* Empty if the result has no ids. */
};

/* Starts an iteration. Returns false unless @body is valid and has exactly @count items. */
bool item_results_begin(struct slice body, size_t count, struct item_results *results_out);

/* Decodes the next item. Returns false if no item remains. */
bool item_results_next(struct item_results *results, struct item_result *item_out);

/* One job in the result of CLAIM. The body is a u16 count followed by the jobs. The count is 0 if
 * no job was claimable. */
struct claimed_job {
    struct kth_id id;
    uint64_t token;
    uint32_t lease_ms;
    uint32_t attempt;  /* The number of this attempt, starting at 1. */
    uint32_t args_raw; /* Uncompressed size if args is an LZ4 block, otherwise 0. */
    uint16_t max_attempts;
    uint16_t priority;
    uint64_t inserted_at_ms;
    uint64_t scheduled_at_ms;
    struct slice queue;
    struct slice worker;
    struct slice args;
    struct slice options;
    uint64_t seq; /* The position in enqueue order. 0 unless the claim has version 3. */
};

void claimed_job_encode(struct buffer *to, const struct claimed_job *job);
bool claimed_job_next(struct reader *body, struct claimed_job *job_out);

/* The result of commands that act on one job, such as FAIL, SNOOZE, RELEASE, EXTEND and CANCEL. */
struct moved_result {
    uint8_t state; /* The job's state after the command. */
    uint64_t available_at_ms;
};
#define FIELDS_moved_result(F) F(u8, state), F(u64, available_at_ms)

void moved_result_encode(struct buffer *to, const struct moved_result *it);
enum kth_status moved_result_decode(struct slice body, struct moved_result *result_out);

/* The result of HEARTBEAT is a u32 count followed by a held_lease for each of the session's
 * leases. */
#define HELD_CANCEL_REQUESTED 1u

struct held_lease {
    struct kth_id id;
    uint64_t token;
    uint8_t flags;
};
#define FIELDS_held_lease(F) F(id, id), F(u64, token), F(u8, flags)

void held_lease_encode(struct buffer *to, const struct held_lease *it);
bool held_lease_next(struct reader *from, struct held_lease *row_out);

/* Three results are a single number. SESSION_OPEN returns the u64 session number (see also struct
 * session_opened). SESSION_END returns the u32 count of requeued jobs. TICK returns the u32 count
 * of moved jobs. */

/* QUERY_JOB returns a job record. QUERY_JOBS returns a u16 count, the jobs and a cursor. Each job
 * is a u32 size followed by a job record without args. The cursor is a slice16 that is empty on the
 * last page.
 *
 * QUERY_QUEUES and QUERY_WORKERS return a u16 count, a queue_row or session_row for each item, and
 * a slice16 cursor. */
struct queue_row {
    struct slice name;
    uint64_t counts[KTH_JOB_STATE_COUNT];
    /* When the first claimable job became available, or 0 if there is none. */
    uint64_t oldest_available_ms;
};
#define FIELDS_queue_row(F) F(slice16, name), F(counts, counts), F(u64, oldest_available_ms)

void queue_row_encode(struct buffer *to, const struct queue_row *it);
bool queue_row_next(struct reader *from, struct queue_row *row_out);

/* The result of QUERY_QUEUE, QUEUE_SET and QUEUE_PAUSE. */
struct queue_result {
    struct queue_row row;
    struct kth_queue_settings settings;
    uint32_t rate_left; /* Claims that the rate limit allows now, or UINT32_MAX if unlimited. */
};
#define FIELDS_queue_result(F)                                                    \
    F(slice16, row.name), F(counts, row.counts), F(u64, row.oldest_available_ms), \
        F(settings, settings), F(u32, rate_left)

void queue_result_encode(struct buffer *to, const struct queue_result *it);
enum kth_status queue_result_decode(struct slice body, struct queue_result *result_out);

/* The result of QUEUE_ATTRIBUTES, and of QUERY_QUEUE_FACTS for one queue. */
struct queue_facts {
    struct queue_result queue;
    struct queue_attributes attributes;
};
#define FIELDS_queue_facts(F)                                               \
    F(slice16, queue.row.name), F(counts, queue.row.counts),                \
        F(u64, queue.row.oldest_available_ms), F(settings, queue.settings), \
        F(u32, queue.rate_left), ATTRIBUTE_FIELDS(F)

void queue_facts_encode(struct buffer *to, const struct queue_facts *it);
enum kth_status queue_facts_decode(struct slice body, struct queue_facts *result_out);

/* The result of QUEUE_PURGE. While `more` is set, send the purge again with this order_max. */
struct purge_result {
    uint32_t removed;
    /* The number of the queue's jobs that are still in the purged state, including jobs that
     * entered that state after the purge started. */
    uint64_t left;
    uint64_t order_max;
    uint8_t more;
};
#define FIELDS_purge_result(F) F(u32, removed), F(u64, left), F(u64, order_max), F(u8, more)

void purge_result_encode(struct buffer *to, const struct purge_result *it);
enum kth_status purge_result_decode(struct slice body, struct purge_result *result_out);

/* The result of DEAD. While the cursor is not empty, send the command again with this order_max and
 * cursor. QUERY_DEAD has the same result format as QUERY_JOBS. */
struct dead_result {
    uint32_t done;
    uint64_t order_max;
    struct slice cursor; /* Empty once all matching jobs have been processed. */
};
#define FIELDS_dead_result(F) F(u32, done), F(u64, order_max), F(slice16, cursor)

void dead_result_encode(struct buffer *to, const struct dead_result *it);
enum kth_status dead_result_decode(struct slice body, struct dead_result *result_out);

/* What retries have done besides making jobs wait or run. A retry asks for it with `reports`. */
struct retry_report {
    uint32_t resumed; /* Stopped jobs whose direct cause was retried, and that do not stop again. */
    uint32_t stopped; /* Retried jobs that have stopped again. */
    uint32_t expired; /* Retried jobs that will not start, because their expiry has passed. */
};
#define FIELDS_retry_report(F) F(u32, resumed), F(u32, stopped), F(u32, expired)
#define RETRY_REPORT_BYTES     12u

void retry_report_encode(struct buffer *to, const struct retry_report *it);
enum kth_status retry_report_decode(struct slice body, struct retry_report *result_out);

/* These decode a result with or without a report. A missing report is zero. */
enum kth_status moved_report_decode(struct slice body, struct moved_result *result_out,
                                    struct retry_report *report_out);
enum kth_status dead_report_decode(struct slice body, struct dead_result *result_out,
                                   struct retry_report *report_out);

/* The result of QUEUE_DELETE has no body. */

struct session_row {
    struct kth_id id;
    uint64_t number;
    struct slice name;
    struct slice host;
    uint32_t pid;
    uint32_t ttl_ms;
    uint32_t leases;
    uint64_t opened_at_ms;
    uint8_t wish; /* The pending request to quiet or stop the worker (enum session_wish). */
};
#define FIELDS_session_row(F)                                                                     \
    F(id, id), F(u64, number), F(u32, pid), F(u32, ttl_ms), F(u32, leases), F(u64, opened_at_ms), \
        F(slice16, name), F(slice16, host), F(u8, wish)

void session_row_encode(struct buffer *to, const struct session_row *it);
bool session_row_next(struct reader *from, struct session_row *row_out);

struct stats_result {
    uint64_t counts[KTH_JOB_STATE_COUNT];
    uint64_t queues;
    uint64_t sessions;
    uint64_t tombstones; /* Ids of removed jobs that are still remembered. */
    uint64_t enqueued;   /* Total since the cluster was bootstrapped. */
    uint64_t completed_total;
    uint64_t failed_total;
    uint64_t expired_total; /* Leases that expired. */
    uint64_t applied_index;
    uint64_t wall_ms; /* The cluster's replicated wall clock and lease clock. */
    uint64_t lease_ms;
    uint64_t state_bytes;
    uint64_t digest;
    uint32_t level;       /* The cluster's feature level. */
    uint32_t level_known; /* The highest level that the responding node supports. */
};
#define FIELDS_stats_result(F)                                                                 \
    F(counts, counts), F(u64, queues), F(u64, sessions), F(u64, tombstones), F(u64, enqueued), \
        F(u64, completed_total), F(u64, failed_total), F(u64, expired_total),                  \
        F(u64, applied_index), F(u64, wall_ms), F(u64, lease_ms), F(u64, state_bytes),         \
        F(u64, digest), F(u32, level), F(u32, level_known)

void stats_result_encode(struct buffer *to, const struct stats_result *it);
enum kth_status stats_result_decode(struct slice body, struct stats_result *result_out);

enum member_role {
    MEMBER_JOINING = 0, /* Becomes a voter once it has caught up with the log. */
    MEMBER_VOTER = 1,
    MEMBER_STANDBY = 2, /* Does not vote until an operator promotes it. */
};

/* One row in the result of QUERY_CLUSTER. The body is a u16 count followed by one row per member.
 * The responding node is marked by is_self and is not necessarily first. */
struct member_row {
    uint64_t id;
    uint8_t role;      /* enum member_role */
    uint8_t is_leader; /* 1 if the responding node believes that this member is the leader. */
    uint8_t is_self;
    uint8_t connected; /* 1 if this member is the responding node or is connected to it. */
    /* The Raft term. Set in the responding node's own row, and 0 where the term is unknown. */
    uint64_t term;
    /* The member's last log index. The leader reports it for every member, and other nodes only for
     * themselves. */
    uint64_t last_index;
    uint64_t applied_index; /* Set only for the responding node. */
    struct slice peer_address;
    struct slice client_address; /* Empty if not yet known. */
    struct slice state;          /* "leader", "follower", "candidate", or "" if unknown. */
};
#define FIELDS_member_row(F)                                                                   \
    F(u64, id), F(u8, role), F(u8, is_leader), F(u8, is_self), F(u8, connected), F(u64, term), \
        F(u64, last_index), F(u64, applied_index), F(slice16, peer_address),                   \
        F(slice16, client_address), F(slice16, state)

void member_row_encode(struct buffer *to, const struct member_row *it);
bool member_row_next(struct reader *from, struct member_row *row_out);

#endif
