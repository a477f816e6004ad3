/* session_commands.h - what an operator wishes of a worker, and how the worker hears of it; part of command.h.
 *
 * From feature level 2 on. A worker opens its session again now and then, with version 2 of the command, whose
 * answer brings the wish. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_SESSION_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_SESSION_COMMANDS_H

#include <stdbool.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/status.h"

#define SESSION_OPEN_VERSION 2u /* the highest; 1 is that of release 0.1.0 */

/* For people, where a leader of release 0.1.0 says that it does not know the command. */
#define SESSION_WISH_TOO_EARLY                                                                   \
    "the cluster works at feature level 1, which has no wishes for workers: once all nodes run " \
    "a release that has them, switch them on with kathikon cluster upgrade"

enum session_wish {
    SESSION_WISH_NONE = 0,
    SESSION_WISH_QUIET = 1, /* it claims nothing more, and goes on with what it has */
    SESSION_WISH_STOP = 2,  /* it ends, as after SIGTERM */
};

/* What becomes of a session that gave no sign of life for its time. */
enum session_end_rule {
    SESSION_END_UNCHANGED = 0, /* a new one is LOST */
    SESSION_END_RENEWED = 1,   /* while it holds jobs, its time begins anew: their leases decide */
    SESSION_END_LOST = 2,      /* its jobs fail with it */
};

/* COMMAND_SESSION_WISH. The result's body: {u8 wish}, as it is then. */
struct command_session_wish {
    struct kth_id session;
    uint8_t wish; /* never goes back: one below that of the session only tells it */
};
#define FIELDS_command_session_wish(F) F(id, session), F(u8, wish)

/* The answer to a SESSION_OPEN: {u64 number}, and {u8 wish} behind it if its version was 2. */
struct session_opened {
    uint64_t number;
    uint8_t wish;
};

/* "quiet" or "stop"; NULL: none. */
const char *session_wish_text(uint8_t wish);

enum kth_status session_wish_result_decode(struct slice body, uint8_t *wish_out);

void session_opened_encode(struct buffer *to, const struct session_opened *opened, uint8_t version);
enum kth_status session_opened_decode(struct slice body, uint8_t version,
                                      struct session_opened *opened_out);

#endif
