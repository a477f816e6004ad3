/* level_command.h - raises the feature level of the cluster; part of command.h.
 *
 * What a release adds to the log or the state that earlier ones do not know belongs to a level of its own
 * (FSM_LEVEL), and is refused or left undone while the cluster's level is lower: so nodes of two releases
 * work together, and any of them may go back, until an operator raises it. It never falls. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_LEVEL_COMMAND_H
#define KTH_RAFT_FSM_COMMAND_TYPES_LEVEL_COMMAND_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/status.h"

/* COMMAND_LEVEL. The result's body: {u32 level}, as it is then. */
struct command_level {
    uint32_t level; /* from 1; lower than the cluster's: it only tells that one */
};
#define FIELDS_command_level(F) F(u32, level)

enum kth_status level_result_decode(struct slice body, uint32_t *level_out);

#endif
