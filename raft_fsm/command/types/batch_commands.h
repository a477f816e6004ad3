/* batch_commands.h - Commands and queries for batches. Included by command.h.
 *
 * A batch is a group of jobs with an optional callback job. A client opens the batch, enqueues jobs
 * with JOB_OPTION_BATCH (see job_options.h), and closes the batch. Once the batch is closed and
 * every member has finished, the batch succeeds or fails and its callback job is created. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_BATCH_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_BATCH_COMMANDS_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"
#include "raft_fsm/command/job_options.h"

struct job_spec;

/* Proves that the sender is running a member of a batch. Such a worker may add jobs to the batch
 * even after the batch is closed. Encoded as the member's id and a u64 lease token, or as all zeros
 * if the sender is not running a member. */
struct batch_member_lease {
    struct kth_id member;
    uint64_t token; /* The member's current lease token. */
};

/* The conditions under which a finished batch creates its callback job. Each row gives the
 * constant's suffix, its number and its text. The numbers are stored and sent over the network, so
 * they are never changed or reused. */
#define BATCH_WHEN_MAP(X)        \
    X(ENDED, 0, "ended")         \
    X(SUCCEEDED, 1, "succeeded") \
    X(FAILED, 2, "failed")

enum batch_when {
#define X(name, number, text) BATCH_WHEN_##name = number,
    BATCH_WHEN_MAP(X)
#undef X
};

/* COMMAND_BATCH_OPEN opens a batch. Repeating the command has no effect, whatever the state of the
 * batch. */
struct command_batch_open {
    struct kth_id id;
    struct kth_id outer; /* The parent batch, or zero if this batch is not nested. */
    struct batch_member_lease member_lease;
    uint32_t need;     /* Members that must complete for the batch to succeed. 0 means all. */
    uint8_t when;      /* Which outcomes create the callback job (enum batch_when). */
    struct slice note; /* Description: at most KTH_BATCH_NOTE_MAX bytes of printable UTF-8. */
    /* The callback job as a job template, or empty if there is none. The callback job of a nested
     * batch is a member of the outer batch, so the outer batch waits for it. */
    struct slice job;
    /* If true, the batch does not fail while a failed member can still be retried. Requires
     * feature level 3. */
    bool patient;
    /* The caller has not chosen `when`. A new batch gets BATCH_WHEN_SUCCEEDED, and a repeat also
     * matches BATCH_WHEN_ENDED. Requires feature level 10, and excludes an owner. */
    bool is_when_default;
    /* A queue pattern, such as "mail.*", that the cluster sets on a batch without a callback job.
     * Only users who may enqueue to the matching queues can use the batch. If the owner is empty,
     * any user who knows the batch id can use the batch. An owner requires feature level 3. */
    struct slice owner;
};
#define FIELDS_command_batch_open(F)                                                               \
    F(id, id), F(id, outer), F(id, member_lease.member), F(u64, member_lease.token), F(u32, need), \
        F(u8, when), F(slice16, note), F(slice32, job)

/* COMMAND_BATCH_CLOSE closes a batch. After that, only a worker that is running one of the batch's
 * members can add jobs. COMMAND_BATCH_DELETE deletes a finished batch. */
struct command_batch_id {
    struct kth_id id;
};
#define FIELDS_command_batch_id(F) F(id, id)

/* COMMAND_BATCH_ADD enqueues jobs on behalf of a running batch member. The body is a struct
 * batch_member_lease followed by an ENQUEUE command, and the result has the format of an ENQUEUE
 * result. The lease is ignored when repeated jobs are compared. If the member is retried with a new
 * lease, its worker can therefore send the same jobs again without a conflict. */
struct command_batch_add {
    struct batch_member_lease member_lease;
    struct slice jobs; /* Decode with command_decode_enqueue(). */
};

/* The body of two requests that both require feature level 2. Repeat either request with the
 * returned cursor until that cursor is empty.
 *
 * COMMAND_BATCH_CANCEL cancels a batch, which then accepts no more members and creates no callback
 * job. Waiting members are cancelled, and executing members receive a cancellation request.
 *
 * QUERY_MEMBERS lists the members that have not been removed, in enqueue order. QUERY_RESULTS has
 * the same body and order. */
struct batch_members {
    struct kth_id id;
    uint32_t limit;      /* 1 to KTH_PAGE_MAX members. */
    struct slice cursor; /* Empty in the first request. */
    uint8_t version;     /* See TRACED_TABLE. */
};
#define FIELDS_batch_members(F) F(id, id), F(u32, limit), F(slice16, cursor)

/* QUERY_BATCH returns a batch, after waiting up to wait_ms for it to finish. */
struct query_batch {
    struct kth_id id;
    uint32_t wait_ms; /* At most KTH_WAIT_MS_MAX. */
    uint8_t version;  /* See TRACED_TABLE. */
};
#define FIELDS_query_batch(F) F(id, id), F(u32, wait_ms)

/* QUERY_MEMBERSHIP checks which jobs were added to a batch. */
struct query_membership {
    struct kth_id id;
    struct slice jobs; /* 1 to KTH_PAGE_MAX ids. */
};
#define FIELDS_query_membership(F) F(id, id), F(slice16, jobs)

/* Identifies which jobs QUERY_BEFORE returns as the upstream jobs of the queried job. */
enum before_kind {
    BEFORE_NOTHING = 0,
    /* The queried job is a batch's callback job. The upstream jobs are the members of that
     * batch. */
    BEFORE_BATCH = 1,
    BEFORE_JOBS = 2, /* The job's dependencies. */
};

/* Returns true if a batch with the condition @when creates its callback job for this outcome. */
bool batch_makes_job(uint8_t when, bool succeeded);

/* The error of a callback job that is stored as cancelled, at feature level 10 and since level 11. */
#define BATCH_ERROR_PREVENTED \
    "the batch failed; retry this job after its members have been repaired"
#define BATCH_ERROR_STOPPED "the batch failed; retry its failed members"

/* A cancelled batch is stored with this `need` and BATCH_WHEN_SUCCEEDED. No batch can have that
 * many members, so the batch fails and creates no callback job. Clients that predate batch
 * cancellation can still decode this representation. */
#define BATCH_NEED_CANCELLED UINT32_MAX

static inline bool batch_was_cancelled(uint32_t need, uint8_t when)
{
    return need == BATCH_NEED_CANCELLED && when == BATCH_WHEN_SUCCEEDED;
}

/* Returns the id of the callback job of @batch, which is derived from the batch id. From feature
 * level 2, this id is reserved until the batch finishes. */
struct kth_id batch_job_id(const struct kth_id *batch);

/* Validates the callback job of a batch. *@outer is the id of the parent batch, or zero. Returns
 * KTH_OK if @job is valid or empty, and otherwise an error with a message in *@why. */
enum kth_status batch_job_check(struct slice job, const struct kth_id *outer, const char **why);

void command_encode_batch_add(struct buffer *to, const struct batch_member_lease *member_lease,
                              const struct job_spec *specs, uint16_t count);
/* Encodes COMMAND_BATCH_CLOSE or COMMAND_BATCH_DELETE. */
void command_encode_batch_id(struct buffer *to, uint16_t type, const struct kth_id *id);

/* --- results --- */

/* The batch states. Each row gives the constant's suffix, its number and its text. The numbers are
 * stored and sent over the network, so they are never changed or reused. */
#define BATCH_STATE_MAP(X)       \
    X(OPEN, 1, "open")           \
    X(CLOSED, 2, "closed")       \
    X(SUCCEEDED, 3, "succeeded") \
    X(FAILED, 4, "failed")

enum batch_state { /* SUCCEEDED and above mean that the batch has finished. */
#define X(name, number, text) BATCH_##name = number,
                   BATCH_STATE_MAP(X)
#undef X
};

/* Return the static name of a batch state or condition, or "unknown" for an unrecognized number. */
const char *batch_state_text(int state);
const char *batch_when_text(int when);

/* A member that was cancelled or discarded. */
struct batch_failure {
    struct kth_id id; /* The id of a job or a nested batch. */
    uint8_t state;    /* KTH_JOB_CANCELLED or KTH_JOB_DISCARDED. */
};

struct batch_row {
    struct kth_id id;
    struct kth_id outer; /* Zero if the batch is not nested. */
    uint64_t opened_ms;
    uint64_t closed_ms;
    uint64_t ended_ms;
    /* The number of members ever added. The next three fields count the finished members by
     * outcome. */
    uint64_t members;
    uint64_t completed;
    uint64_t cancelled;
    uint64_t discarded;
    uint32_t need;
    uint8_t when;                                      /* enum batch_when */
    uint8_t state;                                     /* enum batch_state */
    uint8_t failed_count;                              /* At most KTH_BATCH_FAILED_MAX. */
    struct batch_failure failed[KTH_BATCH_FAILED_MAX]; /* The latest failures, oldest first. */
    struct slice note;
    struct slice job; /* The callback job template. Lists of batches omit its args. */
    bool may_reopen;  /* Not part of the encoded row; see QUERY_BATCH below. */
};
/* In an encoded row, these fields are followed by the failed members, the description and the
 * callback job. */
#define FIELDS_batch_row(F)                                                                     \
    F(id, id), F(id, outer), F(u64, opened_ms), F(u64, closed_ms), F(u64, ended_ms),            \
        F(u64, members), F(u64, completed), F(u64, cancelled), F(u64, discarded), F(u32, need), \
        F(u8, when), F(u8, state), F(u8, failed_count)

/* The batch results have these bodies:
 *
 * - BATCH_OPEN, BATCH_CLOSE and QUERY_BATCH: one row. With QUERY_WANTS_LINKS, a u8 follows that is 1
 *   if the batch has failed and may reopen.
 * - QUERY_BATCHES: a u16 count, the rows (newest first) and a slice16 cursor.
 * - BATCH_CANCEL: one row and a slice16 cursor.
 * - BATCH_DELETE: no body.
 * - QUERY_MEMBERS: the same as QUERY_JOBS.
 * - QUERY_RESULTS: the same as QUERY_BEFORE, but the jobs have their args. */
void batch_row_encode(struct buffer *to, const struct batch_row *it);
bool batch_row_next(struct reader *from, struct batch_row *row_out);

/* The result of QUERY_BEFORE, which returns a job's upstream results. The request is a struct
 * batch_members with the id of the job. The result starts with the u8 `kind` and the u64 `gone`. A
 * batch row follows if the kind is BEFORE_BATCH. The rest has the format of a QUERY_JOBS result. */
struct before_result {
    uint8_t kind; /* enum before_kind */
    /* The number of upstream jobs that are omitted because they were removed or the user may not
     * see them. The count is exact on the last page. Earlier pages count only the jobs removed so
     * far. */
    uint64_t gone;
    /* The decoded batch row. This field and `row`, the same row in encoded form, are set only for
     * BEFORE_BATCH. */
    struct batch_row batch;
    struct slice row;
    struct slice jobs; /* Job records with results and errors, but without args. */
};

enum kth_status before_result_decode(struct slice body, struct before_result *result_out);

struct membership_result {
    uint64_t removed;       /* The number of removed members, whose ids are lost. */
    struct slice is_member; /* One byte per requested id: 1 for a member, 0, or the value below. */
};
#define FIELDS_membership_result(F) F(u64, removed), F(slice16, is_member)

/* The batch lacks the job, but may have skipped it as a duplicate if it has a unique key. */
#define MEMBERSHIP_MAYBE_SKIPPED 2u

void membership_result_encode(struct buffer *to, const struct membership_result *it);
enum kth_status membership_result_decode(struct slice body, struct membership_result *result_out);

#endif
