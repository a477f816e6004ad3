/* queue_commands.h - Commands and queries for a single queue. Included by command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_QUEUE_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_QUEUE_COMMANDS_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/status.h"
#include "raft_fsm/command/queue_settings.h"

/* Changes the settings that the mask selects, and creates the queue if necessary. */
struct command_queue_set {
    struct slice queue;
    uint32_t mask; /* One or more of the bits in KTH_QUEUE_ALL. */
    struct kth_queue_settings settings;
};
#define FIELDS_command_queue_set(F) F(u32, mask), F(settings, settings), F(slice16, queue)

#define KTH_PAUSE_REASON_MAX 200u

/* Pauses a queue, creating it if necessary. The user and the reason are recorded until the queue is
 * resumed. The result has the same format as that of QUEUE_SET. */
struct command_queue_pause {
    struct slice queue;
    struct slice reason; /* At most KTH_PAUSE_REASON_MAX printable bytes. May be empty. */
    /* The user's name, filled in by the node that authorizes the command. Empty if unknown. */
    struct slice by;
};
#define FIELDS_command_queue_pause(F) F(slice16, queue), F(slice16, reason), F(slice16, by)

/* Ends a group's throttle, if it has one. The result has no body. */
struct command_group_resume {
    struct slice queue;
    struct slice group;
};
#define FIELDS_command_group_resume(F) F(slice16, queue), F(slice16, group)

/* The result of QUERY_PAUSE: who paused a queue, when and why. */
struct pause_result {
    uint64_t since_ms; /* 0 if nothing was recorded. */
    struct slice reason;
    struct slice by;
};
#define FIELDS_pause_result(F) F(u64, since_ms), F(slice16, reason), F(slice16, by)

void pause_result_encode(struct buffer *to, const struct pause_result *it);
enum kth_status pause_result_decode(struct slice body, struct pause_result *result_out);

/* The body of QUEUE_DELETE, QUERY_QUEUE and QUERY_PAUSE. */
struct command_queue_name {
    struct slice queue;
};
#define FIELDS_command_queue_name(F) F(slice16, queue)

#define QUEUE_CLOSED_MS 60000u

/* Removes the jobs that are in one state, oldest first. */
struct command_queue_purge {
    struct slice queue;
    uint8_t state;         /* Any state, but executing only with may_be_executing. */
    uint32_t limit;        /* 1 to KTH_PURGE_MAX jobs. */
    uint64_t before_ms;    /* Remove only jobs that finished before this time. 0 removes all. */
    uint64_t order_max;    /* 0 in the first command, then the value from the previous result. */
    bool may_be_executing; /* Versions 2 and 3. The worker of a purged job loses its lease. */
    /* Version 3, a step of a deletion. No job can move into the queue until the queue is deleted,
     * or for QUEUE_CLOSED_MS if the deletion is abandoned. Requires `may_be_executing`. */
    bool closes_queue;
};
#define FIELDS_command_queue_purge(F) \
    F(u8, state), F(u32, limit), F(u64, before_ms), F(u64, order_max), F(slice16, queue)

/* Returns a message that names the first out-of-range setting and its limit, or NULL if all
 * settings are valid. */
const char *queue_settings_error(const struct kth_queue_settings *settings);

/* Returns true if every setting has its default value. */
bool queue_settings_are_default(const struct kth_queue_settings *settings);

/* Copies the settings that @mask selects. */
void queue_settings_copy(struct kth_queue_settings *to, const struct kth_queue_settings *from,
                         uint32_t mask);

/* Encode and decode the fields in KTH_QUEUE_FIELDS. Results and snapshots use this encoding too. */
void queue_settings_encode(struct buffer *to, const struct kth_queue_settings *settings);
void queue_settings_decode(struct reader *from, struct kth_queue_settings *settings_out);

#endif
