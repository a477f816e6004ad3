/* job_commands.h - Operator commands on single jobs, and the progress reports and checkpoints of
 * workers. Included by command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_JOB_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_JOB_COMMANDS_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"

#define RETRY_KEEP_ATTEMPTS 1u /* Keep the attempt count of a finished job. */
/* These flags require `reports`. */
#define RETRY_STRICT      2u /* Override no failed dependency or batch. */
#define RETRY_KEEP_EXPIRY 4u /* Override no expiry either. */
#define RETRY_FLAGS_ALL   7u

/* Makes a retryable, discarded or cancelled job available, or scheduled if it must wait again. */
struct command_retry {
    struct kth_id id;
    uint8_t flags;
    bool is_strict; /* Version 2. Overrides nothing. With `reports`, use RETRY_STRICT instead. */
    bool reports;   /* Version 3. The result ends with a struct retry_report. */
};
#define FIELDS_command_retry(F) F(id, id), F(u8, flags)

/* Removes a finished job. */
struct command_delete {
    struct kth_id id;
};
#define FIELDS_command_delete(F) F(id, id)

#define CHANGE_PRIORITY 1u
#define CHANGE_SCHEDULE 2u
#define CHANGE_QUEUE    4u
#define CHANGE_ALL      7u

/* Changes the priority, scheduled time or queue of a waiting job. Fields that the mask does not
 * select are ignored. */
struct command_change {
    struct kth_id id;
    uint8_t mask; /* One or more CHANGE_ flags. */
    uint16_t priority;
    uint64_t schedule_at_ms; /* 0 or a past time makes the job claimable immediately. */
    struct slice queue;
    bool resets_attempts; /* Versions 2 and 4. */
    /* Version 3, with which the leader postpones a job without undoing a user's concurrent change.
     * The job must be claimable. An ordered job must be the first of its group, and becomes the
     * group's holder, as if it had been claimed and snoozed. */
    bool is_postponement;
    /* Version 4, with which a redrive keeps the order of a group. The change is rejected if the
     * group's first job is another job with the same source queue. A holder becomes claimable.
     * Requires `resets_attempts`. */
    bool is_strict;
};
#define FIELDS_command_change(F) \
    F(id, id), F(u8, mask), F(u16, priority), F(u64, schedule_at_ms), F(slice16, queue)

#define ACTIONS_MAX          1000u
#define ACTIONS_NO_NEW_QUEUE 1u /* A move to a missing queue gets KTH_ERR_CONFLICT. */

/* Applies a list of cancel, retry and change commands in order. Each succeeds or fails on its own,
 * and the body of the result consists of their results. A list that names each job once is as safe
 * to resend as its commands. */
struct command_actions {
    uint8_t flags;
    struct slice commands; /* 1 to ACTIONS_MAX complete commands. */
};
#define FIELDS_command_actions(F) F(u8, flags), F(slice32, commands)

/* Returns true if a list may contain commands of @type. Their bodies start with the job's id. */
bool actions_allow(uint16_t type);

struct command;

/* Decodes the first command of @commands and removes it. Returns false if no valid one is left. */
bool actions_next(struct slice *commands, struct command *action_out);

/* Reports the progress of an executing job and renews its lease. */
struct command_progress {
    struct kth_id id;
    uint64_t token;
    uint8_t percent;   /* At most 100. */
    struct slice note; /* At most KTH_NOTE_MAX bytes of printable UTF-8. */
};
#define FIELDS_command_progress(F) F(id, id), F(u64, token), F(u8, percent), F(slice16, note)

/* Replaces the checkpoint of an executing job and renews its lease. If `number` is not above that
 * of the lease's last save, the command succeeds and changes nothing, so a delayed duplicate cannot
 * undo a later save. */
struct command_checkpoint {
    struct kth_id id;
    uint64_t token;
    uint64_t number;   /* At least 1. */
    struct slice data; /* At most KTH_CHECKPOINT_MAX bytes. Empty clears the checkpoint. */
};
#define FIELDS_command_checkpoint(F) F(id, id), F(u64, token), F(u64, number), F(slice32, data)

/* QUERY_CHECKPOINT returns a slice32 with the job's checkpoint, which is empty if it has none. */
struct query_checkpoint {
    struct kth_id id;
};
#define FIELDS_query_checkpoint(F) F(id, id)

/* QUERY_JOB_ROW is like version 3 of QUERY_JOB, but omits the args and the result. */
struct query_job_row {
    struct kth_id id;
    uint8_t version; /* Set by the decoder. See LINKS_TABLE. */
};
#define FIELDS_query_job_row(F) F(id, id)

/* Enqueues a copy of the finished job `of`. */
struct command_rerun {
    struct kth_id of;
    struct kth_id id; /* The client chooses the new job's id, so the command is idempotent. */
};
#define FIELDS_command_rerun(F) F(id, of), F(id, id)

#endif
