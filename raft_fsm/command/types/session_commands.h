/* session_commands.h - Control requests ("wishes") that tell a worker to quiet or stop, and the
 * tasks that a worker declares. Included by command.h.
 *
 * A worker finds its control request in the result of version 2 of SESSION_OPEN. The HTTP API also
 * adds it to each heartbeat's response, with QUERY_WISH. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_SESSION_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_SESSION_COMMANDS_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/status.h"

/* The version with control requests. */
#define SESSION_OPEN_VERSION 2u

enum session_wish {
    SESSION_WISH_NONE = 0,
    SESSION_WISH_QUIET = 1, /* Stop claiming jobs, but continue the running ones. */
    SESSION_WISH_STOP = 2,  /* Shut down gracefully, as on SIGTERM. */
};

/* What happens when a session has been inactive for its time to live. */
enum session_end_rule {
    /* Keep the session's current rule. A new session uses SESSION_END_LOST. */
    SESSION_END_UNCHANGED = 0,
    /* Keep the session open while it holds jobs. Each job's lease can still expire. */
    SESSION_END_RENEWED = 1,
    SESSION_END_LOST = 2, /* Let the session expire. */
};

/* COMMAND_SESSION_WISH sets the control request of a session. The result is the session's control
 * request after the command, as a u8. */
struct command_session_wish {
    struct kth_id session;
    /* The new control request. A session can only go from none to quiet to stop, so a lower value
     * than the current request changes nothing. */
    uint8_t wish;
};
#define FIELDS_command_session_wish(F) F(id, session), F(u8, wish)

/* COMMAND_SESSION_TASKS replaces the session's task list. The result has no body. If the list cannot
 * be stored, the command fails and leaves the session without a list, so that no task is left out. */
struct command_session_tasks {
    struct kth_id session;
    /* Each task as {u8 size, name}, in ascending byte order. Empty for a session that takes all. */
    struct slice names;
};
#define FIELDS_command_session_tasks(F) F(id, session), F(slice32, names)

/* Reads the next task from the @names of a valid list. Returns false at the end. */
static inline bool task_names_next(struct reader *names, struct slice *name_out)
{
    if (reader_left(names) == 0) return false;
    *name_out = read_slice(names, read_u8(names));
    return true;
}

/* Returns the number of tasks in @names, or 0 if the list is empty, invalid or beyond a limit. */
uint32_t task_names_count(struct slice names);

/* Appends @name to a list, unless no job can have that task. */
void task_names_put(struct buffer *names, struct slice name);

/* Returns true if a declaration that failed with @status has left the session taking all tasks, and
 * should be repeated later. */
static inline bool session_tasks_may_succeed_later(enum kth_status status)
{
    return status == KTH_ERR_MEMORY || status == KTH_ERR_CONFLICT;
}

/* QUERY_WISH returns the control request of a session, as a u8. */
struct query_wish {
    struct kth_id session;
};
#define FIELDS_query_wish(F) F(id, session)

/* The result of SESSION_OPEN: the u64 session number. In version 2, the pending control request
 * follows as a u8. */
struct session_opened {
    uint64_t number;
    uint8_t wish;
};

/* Returns "quiet" or "stop", or NULL for any other value. */
const char *session_wish_text(uint8_t wish);

enum kth_status session_wish_result_decode(struct slice body, uint8_t *wish_out);

void session_opened_encode(struct buffer *to, const struct session_opened *opened, uint8_t version);
enum kth_status session_opened_decode(struct slice body, uint8_t version,
                                      struct session_opened *opened_out);

#endif
