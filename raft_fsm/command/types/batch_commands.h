/* batch_commands.h - jobs that belong together, and one job that is made when all of them have ended;
 * part of command.h.
 *
 * A batch is opened, jobs join it with an option of their own (job_options.h), and it is closed. Once
 * it is closed and every member has ended it is judged, and its completion job is made. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_BATCH_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_BATCH_COMMANDS_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"
#include "raft_fsm/command/job_options.h"

struct job_spec;

/* Somebody who works on a member of a batch, and so may add to it when it is closed. Encoded: {id of the
 * member, u64 token}; all zero: nobody. */
struct batch_member_lease {
    struct kth_id member;
    uint64_t token; /* of its current lease */
};

/* X(NAME, number, text): when a completion job is made. Stored and sent: never reuse or change one. */
#define BATCH_WHEN_MAP(X)        \
    X(ENDED, 0, "ended")         \
    X(SUCCEEDED, 1, "succeeded") \
    X(FAILED, 2, "failed")

enum batch_when {
#define X(name, number, text) BATCH_WHEN_##name = number,
    BATCH_WHEN_MAP(X)
#undef X
};

#define BATCH_OPEN_VERSION       2u
#define BATCH_OPEN_VERSION_OWNED 3u

/* COMMAND_BATCH_OPEN.
 * The same again changes nothing, however far the batch is. */
struct command_batch_open {
    struct kth_id id;
    struct kth_id outer; /* a batch that it is a member of; zero: none */
    struct batch_member_lease member_lease;
    uint32_t need;     /* members that must be completed for it to succeed; 0: all */
    uint8_t when;      /* enum batch_when: whether an end of that kind makes the job */
    struct slice note; /* at most KTH_BATCH_NOTE_MAX bytes of printable UTF-8, for people */
    /* The completion job, as that of a schedule; empty: none. In a nested batch it is a member of the
     * outer one, which therefore waits for it. */
    struct slice job;
    /* Version 2, since feature level 3: it does not fail while a member that failed can still be retried. */
    bool patient;
    /* Version 3, likewise: {slice16 owner, u8 patient} before the fields. It makes no job, and belongs to the users who may
     * enqueue to queues of this pattern. Empty: to whoever knows its id. Set by the cluster. */
    struct slice owner;
};
#define FIELDS_command_batch_open(F)                                                               \
    F(id, id), F(id, outer), F(id, member_lease.member), F(u64, member_lease.token), F(u32, need), \
        F(u8, when), F(slice16, note), F(slice32, job)

/* COMMAND_BATCH_CLOSE: no more members from outside. COMMAND_BATCH_DELETE: only one that has ended. */
struct command_batch_id {
    struct kth_id id;
};
#define FIELDS_command_batch_id(F) F(id, id)

/* COMMAND_BATCH_ADD: an enqueue by an insider; answered like one. Body: {insider, ENQUEUE command}. What
 * tells the same job from another is what stands in the enqueue: a later attempt may send it again. */
struct command_batch_add {
    struct batch_member_lease member_lease;
    struct slice jobs; /* command_decode_enqueue() can read it */
};

/* COMMAND_BATCH_CANCEL: it takes no more members, makes no job, and those that have not ended are cancelled, or asked to
 * stop if somebody works on them. QUERY_MEMBERS: those that are still kept, by queue and state. Both since feature
 * level 2. Send it again with the cursor of its result while that has one. */
struct batch_members {
    struct kth_id id;
    uint32_t limit;      /* 1 to KTH_PAGE_MAX members */
    struct slice cursor; /* empty at first */
    bool traces;         /* see TRACED_TABLE */
};
#define FIELDS_batch_members(F) F(id, id), F(u32, limit), F(slice16, cursor)

/* QUERY_BATCH. Held until the batch has ended. */
struct query_batch {
    struct kth_id id;
    uint32_t wait_ms; /* at most KTH_WAIT_MS_MAX */
};
#define FIELDS_query_batch(F) F(id, id), F(u32, wait_ms)

/* What came before a job. */
enum before_kind {
    BEFORE_NOTHING = 0,
    BEFORE_BATCH = 1, /* the members of a batch: the job was made when that ended */
    BEFORE_JOBS = 2,  /* those that it waited for */
};

/* Whether a batch that ended so makes its completion job. */
bool batch_makes_job(uint8_t when, bool succeeded);

/* What a cancelled batch needs, with BATCH_WHEN_SUCCEEDED: more members than there can be. So it fails, makes no job, and
 * can be read by who knows no cancelled ones. */
#define BATCH_NEED_CANCELLED UINT32_MAX

static inline bool batch_was_cancelled(uint32_t need, uint8_t when)
{
    return need == BATCH_NEED_CANCELLED && when == BATCH_WHEN_SUCCEEDED;
}

/* The id of the job that is made when @batch ends: it follows from the batch's. While that runs nobody else gets
 * it (from feature level 2 on). */
struct kth_id batch_job_id(const struct kth_id *batch);

/* What is wrong with the completion job of a batch whose outer one is *@outer (zero: none); KTH_OK:
 * nothing, or there is no job. */
enum kth_status batch_job_check(struct slice job, const struct kth_id *outer, const char **why);

void command_encode_batch_add(struct buffer *to, const struct batch_member_lease *member_lease,
                              const struct job_spec *specs, uint16_t count);
/* The same with open->patient, whatever that says. */
void command_encode_batch_open_patient(struct buffer *to, const struct command_batch_open *open);
/* The same with its owner, and patient only if it says so. */
void command_encode_batch_open_owned(struct buffer *to, const struct command_batch_open *it);
/* COMMAND_BATCH_CLOSE or _DELETE */
void command_encode_batch_id(struct buffer *to, uint16_t type, const struct kth_id *id);

/* --- results --- */

/* X(NAME, number, text). Numbers are stored and sent: never reuse or change one. */
#define BATCH_STATE_MAP(X)       \
    X(OPEN, 1, "open")           \
    X(CLOSED, 2, "closed")       \
    X(SUCCEEDED, 3, "succeeded") \
    X(FAILED, 4, "failed")

enum batch_state { /* from SUCCEEDED on it has ended */
#define X(name, number, text) BATCH_##name = number,
                   BATCH_STATE_MAP(X)
#undef X
};

/* Fixed English texts; "unknown" for a number outside the list. */
const char *batch_state_text(int state);
const char *batch_when_text(int when);

/* A member that did not complete. */
struct batch_failure {
    struct kth_id id; /* of a job, or of a nested batch */
    uint8_t state;    /* KTH_JOB_CANCELLED or _DISCARDED */
};

struct batch_row {
    struct kth_id id;
    struct kth_id outer; /* zero: none */
    uint64_t opened_ms;
    uint64_t closed_ms;
    uint64_t ended_ms;
    uint64_t members; /* that ever joined; the next three are those of them that have ended */
    uint64_t completed;
    uint64_t cancelled;
    uint64_t discarded;
    uint32_t need;
    uint8_t when;                                      /* enum batch_when */
    uint8_t state;                                     /* enum batch_state */
    uint8_t failed_count;                              /* at most KTH_BATCH_FAILED_MAX */
    struct batch_failure failed[KTH_BATCH_FAILED_MAX]; /* the latest, oldest first */
    struct slice note;
    struct slice job; /* as it was given; in a list of several its args are left out */
};
/* These, then the failures, note and job. */
#define FIELDS_batch_row(F)                                                                     \
    F(id, id), F(id, outer), F(u64, opened_ms), F(u64, closed_ms), F(u64, ended_ms),            \
        F(u64, members), F(u64, completed), F(u64, cancelled), F(u64, discarded), F(u32, need), \
        F(u8, when), F(u8, state), F(u8, failed_count)

/* BATCH_OPEN, BATCH_CLOSE, QUERY_BATCH: one row. QUERY_BATCHES, which gives the youngest first: u16
 * count, that many, slice16 cursor. BATCH_CANCEL: one row, slice16 cursor. BATCH_DELETE: no body. QUERY_MEMBERS is
 * answered like QUERY_JOBS. */
void batch_row_encode(struct buffer *to, const struct batch_row *it);
bool batch_row_next(struct reader *from, struct batch_row *row_out);

/* QUERY_BEFORE, whose body is that of QUERY_MEMBERS with the id of the job: {u8 kind, u64 gone}, the row if it is a batch,
 * then as QUERY_JOBS is answered. */
struct before_result {
    uint8_t kind; /* enum before_kind */
    /* How many have no row, since they were removed, or the asker may not see them. Exact on the last page; before that, as
     * many as were removed by now. */
    uint64_t gone;
    struct batch_row batch; /* with BEFORE_BATCH, like its bytes */
    struct slice row;
    struct slice jobs; /* results and errors, no args */
};

enum kth_status before_result_decode(struct slice body, struct before_result *result_out);

#endif
