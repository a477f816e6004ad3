/* queue_commands.h - commands and queries about one queue; part of command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_QUEUE_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_QUEUE_COMMANDS_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/status.h"
#include "raft_fsm/command/queue_settings.h"

/* Makes the queue if it is not there. Settings outside the mask are not looked at. */
struct command_queue_set {
    struct slice queue;
    uint32_t mask; /* a sum of KTH_QUEUE_PAUSED to _DISCARDED, not 0 */
    struct kth_queue_settings settings;
};
#define FIELDS_command_queue_set(F) F(u32, mask), F(settings, settings), F(slice16, queue)

#define KTH_PAUSE_REASON_MAX 200u

/* Pauses the queue, which is made if it is not there, and notes who did, and why, until it goes on. Answered like QUEUE_SET. */
struct command_queue_pause {
    struct slice queue;
    struct slice reason; /* printable, at most KTH_PAUSE_REASON_MAX bytes; may be empty */
    /* The user: the node that admits the command writes the name here. Empty: nobody knows. */
    struct slice by;
};
#define FIELDS_command_queue_pause(F) F(slice16, queue), F(slice16, reason), F(slice16, by)

/* QUERY_PAUSE: the note of a queue that is paused. */
struct pause_result {
    uint64_t since_ms; /* 0: there is none */
    struct slice reason;
    struct slice by;
};
#define FIELDS_pause_result(F) F(u64, since_ms), F(slice16, reason), F(slice16, by)

void pause_result_encode(struct buffer *to, const struct pause_result *it);
enum kth_status pause_result_decode(struct slice body, struct pause_result *result_out);

/* QUEUE_DELETE, QUERY_QUEUE and QUERY_PAUSE. */
struct command_queue_name {
    struct slice queue;
};
#define FIELDS_command_queue_name(F) F(slice16, queue)

/* Removes jobs of a state, the oldest first. */
struct command_queue_purge {
    struct slice queue;
    uint8_t state;      /* any but executing */
    uint32_t limit;     /* 1 to KTH_PURGE_MAX jobs */
    uint64_t before_ms; /* finished jobs: only those that ended before it; 0: all */
    uint64_t order_max; /* 0: the first command of a purge; else what its result said */
};
#define FIELDS_command_queue_purge(F) \
    F(u8, state), F(u32, limit), F(u64, before_ms), F(u64, order_max), F(slice16, queue)

/* The first of the fields that is out of range, in words that name it and the limit; NULL: none. */
const char *queue_settings_error(const struct kth_queue_settings *settings);

/* True if nothing is set. */
bool queue_settings_are_default(const struct kth_queue_settings *settings);

/* Copies those fields that @mask names. */
void queue_settings_copy(struct kth_queue_settings *to, const struct kth_queue_settings *from,
                         uint32_t mask);

/* The fields of KTH_QUEUE_FIELDS: also in results and in snapshots. */
void queue_settings_encode(struct buffer *to, const struct kth_queue_settings *settings);
void queue_settings_decode(struct reader *from, struct kth_queue_settings *settings_out);

#endif
