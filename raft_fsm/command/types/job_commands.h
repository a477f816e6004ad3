/* job_commands.h - what an operator does to single jobs, and what a worker says about its own; part of
 * command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_JOB_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_JOB_COMMANDS_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"

#define RETRY_KEEP_ATTEMPTS 1u /* a finished job goes on counting where it was */

/* retryable, discarded, cancelled -> available. */
struct command_retry {
    struct kth_id id;
    uint8_t flags;
};
#define FIELDS_command_retry(F) F(id, id), F(u8, flags)

/* A finished job is removed. */
struct command_delete {
    struct kth_id id;
};
#define FIELDS_command_delete(F) F(id, id)

#define CHANGE_PRIORITY 1u
#define CHANGE_SCHEDULE 2u
#define CHANGE_QUEUE    4u
#define CHANGE_ALL      7u

/* A job that waits gets another priority, time or queue. What the mask does not name is not looked at. */
struct command_change {
    struct kth_id id;
    uint8_t mask; /* a sum of CHANGE_..., not 0 */
    uint16_t priority;
    uint64_t schedule_at_ms; /* 0, or at or before now: claimable at once */
    struct slice queue;
};
#define FIELDS_command_change(F) \
    F(id, id), F(u8, mask), F(u16, priority), F(u64, schedule_at_ms), F(slice16, queue)

/* The holder of an executing job says how far it is, and renews the lease by its length. */
struct command_progress {
    struct kth_id id;
    uint64_t token;
    uint8_t percent;   /* at most 100 */
    struct slice note; /* at most KTH_NOTE_MAX, printable UTF-8 */
};
#define FIELDS_command_progress(F) F(id, id), F(u64, token), F(u8, percent), F(slice16, note)

/* A new job like one that has ended. */
struct command_rerun {
    struct kth_id of;
    struct kth_id id; /* made by the client: the same again finds the job that is there */
};
#define FIELDS_command_rerun(F) F(id, of), F(id, id)

#endif
