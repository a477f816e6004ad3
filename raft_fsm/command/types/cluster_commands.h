/* cluster_commands.h - Membership changes and other cluster administration. Included by
 * command.h.
 *
 * The changes are encoded as a query, because the leader node executes them without involving
 * the state machine. They are idempotent: a change that is already in effect returns
 * CHANGE_NONE. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_CLUSTER_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_CLUSTER_COMMANDS_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"

enum cluster_action {
    CLUSTER_ADD = 1,     /* Adds node `id` at `address` as a member. */
    CLUSTER_REMOVE = 2,  /* Removes member `id`. */
    CLUSTER_REPLACE = 3, /* Rebuilds member `id`, which has a new data directory or address. */
    /* Transfers leadership to node `id`. If `id` is 0, chooses the most up-to-date other voter. */
    CLUSTER_TRANSFER = 4,
    CLUSTER_SNAPSHOT = 5, /* Makes the leader take a snapshot now. */
    CLUSTER_STANDBY = 6,  /* Makes member `id` a non-voter that is not promoted automatically. */
    CLUSTER_VOTER = 7,    /* Makes member `id` a voter once it has caught up with the log. */
    /* Like CLUSTER_ADD, but the new member is not promoted. */
    CLUSTER_ADD_STANDBY = 8,
};

/* The body of QUERY_CHANGE. */
struct query_change {
    uint8_t action;       /* enum cluster_action */
    uint64_t id;          /* The node id, or 0 for a snapshot. */
    struct slice address; /* The node's peer address. For a replace, empty keeps the old address. */
};
#define FIELDS_query_change(F) F(u8, action), F(u64, id), F(slice16, address)

enum change_outcome {
    CHANGE_NONE = 0, /* The change was already in effect. */
    CHANGE_MADE = 1, /* The change was made. */
    /* The snapshot is still being written. Repeat the request to keep waiting. */
    CHANGE_UNDER_WAY = 2,
};

/* Appends the result of QUERY_CHANGE, whose body is the outcome as a u8. */
void change_result_encode(struct buffer *to, enum change_outcome outcome);
enum kth_status change_result_decode(struct slice body, enum change_outcome *outcome_out);

/* COMMAND_LOST_MEMBER records a member that a forced recovery has dropped. Only the leader proposes
 * it. See node/replica/cluster/lost_members.h. */
struct command_lost_member {
    uint64_t id;
    struct slice address; /* The member's peer address, or empty to forget the member. */
};
#define FIELDS_command_lost_member(F) F(u64, id), F(slice16, address)

/* A wall clock that is ahead of real time loses 1 ms in this many, until real time has caught up. */
#define CLOCK_LEAD_SLOWER 16u

/* The latest time at which a lead can end. */
#define CLOCK_LEAD_END_MS_MAX (CLOCK_LEAD_SLOWER * KTH_TIME_MS_MAX)

/* COMMAND_CLOCK_LEAD records how far the wall clock is ahead. Only the leader proposes it. The
 * result has no body. See state/clock/clock_lead.h. */
struct command_clock_lead {
    uint64_t end_ms; /* When real time will have caught up. 1 to CLOCK_LEAD_END_MS_MAX. */
};
#define FIELDS_command_clock_lead(F) F(u64, end_ms)

/* QUERY_LOST_MEMBERS has no body. Its result is a u16 count and these rows. */
struct lost_member_row {
    uint64_t id;
    uint64_t other_cluster; /* The id of an unrelated cluster that responds at `address`, or 0. */
    struct slice address;
};
#define FIELDS_lost_member_row(F) F(u64, id), F(u64, other_cluster), F(slice16, address)

void lost_member_row_encode(struct buffer *to, const struct lost_member_row *it);
bool lost_member_row_next(struct reader *from, struct lost_member_row *row_out);

/* Returns true if @id is a node id, and @address is printable and not too long. */
bool lost_member_is_valid(uint64_t id, struct slice address);

#endif
